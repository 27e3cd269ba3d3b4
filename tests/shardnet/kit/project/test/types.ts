// Uses the kit as a TypeScript project does. It is only type-checked.
import { OUTBOX, OrderFailed, type Job, type Message, type Step, connect, outboxAbi, readArtifact, startNetwork } from "shardnet-kit";
import { adapter, deploy, deployEverywhere, heldMessages, holdJobs, jobs, releaseJobs, runJob, shardChain, waitForMessages } from "shardnet-kit/actions";
import { type Hash, createWalletClient, getContract, http, parseAbi } from "viem";

const network = await startNetwork({ shards: 2, fork: ["1=http://127.0.0.1:8545@1"], adapters: ["layerzero"] });
const artifact = { abi: parseAbi(["function add(uint256) payable", "function total() view returns (uint256)"]), bytecode: "0x" };
const typed = await network.deployEverywhere(artifact, { args: [1n] });
const total: bigint = await typed.on[0].read.total();
const hash: Hash = await (await network.deploy(artifact, { shard: 1 })).write.add([total], { value: 1n, account: network.accounts[1] });
// @ts-expect-error
await typed.on[0].write.add(["one"]);
// @ts-expect-error
await network.deploy(artifact, {});

const untyped = await network.deployEverywhere(readArtifact("Counter.json"));
const messages: Message[] = await network.waitForMessages(await untyped.on[0].write.add([1n], { value: 1n }));
const step: Step = { name: "adds", run: () => typed.on[0].write.add([1n]), shard: 0 };
await network.explore({ alice: [step] }, () => messages[0].success, { search: "delays", ordersMax: 5, failFast: true, shrink: false, retries: false, keep: true, failuresMax: 1, recover: [step] })
  .catch((e) => e instanceof OrderFailed && [e.replay, e.leftOut[0], e.exploration.ordersEstimate]);
const states: number | undefined = (await network.explore({ alice: [step] }, () => true, { statesMax: 10, advanceClock: false })).states;
await network.waitForMessages(hash, { onProgress: ({ id, message }) => message?.success ?? id });
const texts: string[] = [(await network.trace(hash)).text, (await network.trace(messages[0], { foldInbox: true })).root.children[0].type];
await network.revert(await network.snapshot());
await (await connect()).shards[0].setBalance({ address: network.accounts[0].address, value: 1n });
const fee: bigint = await getContract({ address: OUTBOX, abi: outboxAbi, client: network.shards[0] }).read.quote([1, 50_000n]);

const own = [0, 1].map((shard) => createWalletClient({ chain: shardChain(shard), account: network.accounts[0], transport: http() }));
for (const clients of [own, network.shards]) await Promise.all([waitForMessages(clients, hash), heldMessages(clients)]);
await (await deploy(own, artifact, { shard: 0 })).write.add([fee]);
await (await deployEverywhere(network.shards, artifact)).on[1].read.total();
// Artifacts of solc, Vyper and Ape keep their code in other fields.
await deployEverywhere(own, { abi: artifact.abi, evm: { bytecode: { object: "00" } } });
await deployEverywhere(own, { abi: artifact.abi, bin: "00" });

const endpoint = await network.adapter("layerzero", { address: "0x1a44076050125825900e736c501f859c50fE728c", ids: [30101, 30110] });
await network.deployEverywhere(artifact, { args: [endpoint.address, endpoint.ids[1], await endpoint.on[0].read.pool()] });
// @ts-expect-error
await network.adapter("ccip");
await network.holdJobs();
const pending: Job[] = await network.jobs();
const isJob: boolean = (await network.runJob(pending[0], { gas: 2n * pending[0].gas, account: network.accounts[1] })).kind === "job";
await network.releaseJobs();
await adapter(own, "hyperlane");
await adapter(own, "erc7786", { strict: true, gas: 1_000_000 });
await adapter(own, "layerzero", { strict: true, contracts: { executor: [endpoint.contracts.executor.address] } });
await holdJobs(own);
for (const job of await jobs(own, { abi: artifact.abi })) if (isJob && job.state !== "blocked") await runJob(own, job);
await releaseJobs(own);

const token = await network.deployToken({ supply: 5n, holder: typed, home: 1 });
const held: bigint = await token.on[1].read.balanceOf([typed.address]);
await token.on[1].write.sendTo([0, typed.address, held], { value: 1n });
// @ts-expect-error
await (await network.deployNft({ minter: network.accounts[1] })).on[0].write.mint([held]);
