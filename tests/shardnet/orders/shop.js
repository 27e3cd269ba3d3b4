// The steps and checks that cases.json names. shop.py has the same ones, and has deployed the contracts.
import { OUTBOX, outboxAbi, readArtifact } from "shardnet-kit";
import { getContract, pad, parseEther } from "viem";

const SINK = `0x${"a7".repeat(20)}`;
const COUNTING_SINK = `0x${"a8".repeat(20)}`;
const REJECTING_SINK = `0x${"a9".repeat(20)}`;
const STAMP = `0x${"aa".repeat(20)}`;
const ASSERTING = `0x${"ab".repeat(20)}`;
const REVERTING = { abi: [], bytecode: "0x5f5ffd" };
const OPTIONS = `0x000301001101${(200_000).toString(16).padStart(32, "0")}`;
const ORDERED_OPTIONS = `${OPTIONS}01000104`;
const TRANSFER = { address: OUTBOX, abi: outboxAbi, functionName: "transfer", args: [1, SINK] };

const camelCase = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());

/** Return a function that runs a case with further options. */
export async function openShop(network, artifact, address) {
  const { abi } = readArtifact(artifact);
  const on = network.shards.map((client) => getContract({ abi, address, client }));
  const endpoint = await network.adapter("layerzero");

  const gap = async () => BigInt(await network.shards[0].getStorageAt({ address: STAMP, slot: "0x1" }));

  function step(name, account, strays) {
    const buy = () => on[0].write.buy([2n], { value: parseEther("3"), account });
    const payOn = (shard) => network.shards[shard].sendTransaction({ to: account.address, value: 1n, account });
    const pay = () => payOn(0);
    const send = (to, options) =>
      endpoint.on[0].write.send([[endpoint.ids[1], pad(to), "0x", options, false], account.address], { value: parseEther("1") });
    const asserts = () => network.shards[0].writeContract({ address: ASSERTING, abi, functionName: "buy", args: [2n], account });
    const stamp = () => network.shards[0].sendTransaction({ to: STAMP, account });
    const hasBobPaid = () => network.shards[0].getTransactionCount(network.accounts[1]);
    let calls = 0n;
    function* buyLater() {
      yield buy();
    }

    async function buyAgain() {
      for (const { args } of await on[0].getEvents.Completed({}, { fromBlock: 0n })) if (!args.success) await buy();
    }

    const [run, shard] = {
      buys: [buy, 0],
      "forgets the fee": [() => on[0].write.buy([2n], { account }), 0],
      pays: [pay, 0],
      "pays on the wrong shard": [() => payOn(1), 0],
      // Without coins this reverts, so it changes nothing whenever it arrives.
      "forgets to await": [() => void strays.push(on[0].write.buy([2n]).catch(() => {})), 0],
      "forgets to call": [() => buy, 0],
      yields: [buyLater, 0],
      peeks: [() => on[1].read.sold().then(pay), 0],
      "waits a day": [() => network.shards[0].increaseTime({ seconds: 86_400 }).then(pay), 0],
      delivers: [() => buy().then(() => network.deliverMessage(0, 1))],
      "releases messages": [() => network.releaseMessages().then(pay)],
      "releases jobs": [() => network.releaseJobs().then(pay)],
      sends: [() => send(SINK, OPTIONS), 0],
      "sends two": [() => send(SINK, OPTIONS).then(() => send(SINK, OPTIONS)), 0],
      "sends in order": [() => send(SINK, ORDERED_OPTIONS), 0],
      "sends to nextNonce": [() => send(COUNTING_SINK, ORDERED_OPTIONS), 0],
      "is rejected in order": [() => send(REJECTING_SINK, ORDERED_OPTIONS), 0],
      "buys again if refused": [buyAgain],
      "buys again if bob has paid": [async () => (await network.shards[0].getTransactionCount(network.accounts[1])) && buyAgain()],
      "sends coins": [() => network.shards[0].writeContract({ ...TRANSFER, value: 1n, account }), 0],
      counts: [() => network.shards[0].sendTransaction({ to: account.address, value: calls++, account: network.accounts[9] }), 0],
      "asserts if bob has paid": [async () => ((await network.shards[0].getTransactionCount(network.accounts[1])) ? asserts() : pay()), 0],
      "asserts that time has passed": [async () => ((await gap()) ? pay() : asserts()), 0],
      deploys: [() => network.deploy(readArtifact(artifact), { shard: 0, salt: 9, account })],
      "deploys badly if bob has paid": [async () => ((await hasBobPaid()) ? network.deploy(REVERTING, { shard: 0 }) : pay())],
      "creates badly if bob has paid": [async () => ((await hasBobPaid()) ? network.create(REVERTING, { shard: 0 }) : pay())],
      stamps: [stamp, 0],
      "stamps if bob has paid": [async () => (await network.shards[0].getTransactionCount(network.accounts[1])) && stamp(), 0],
      "lowers the gas limit": [() => network.shards[1].setBlockGasLimit({ gasLimit: 3_000_000n })],
    }[name];
    return { name, run, shard };
  }

  async function check(name, strays) {
    const aliceHasTickets = async () => (await on[1].read.ticketsOf([network.accounts[0].address])) === 2n;
    const snapshot = await network.snapshot();
    let calls = 0;
    const checks = {
      passes: () => true,
      fails: () => false,
      "alice has tickets": aliceHasTickets,
      "no job is left": async () => (await network.jobs()).length === 0,
      "nothing is sold": async () => (await on[1].read.sold()) === 0n,
      "a sale is logged": async () => (await on[0].getEvents.Completed({}, { fromBlock: 0n })).length > 0,
      "time has passed": async () => (await gap()) > 0n,
      "no short gap": () => gap().then((seconds) => seconds === 0n || seconds >= 1000n),
      "a value": true,
      "forgets to await": () => void strays.push(aliceHasTickets().catch(() => {})),
      "forgets to call": () => aliceHasTickets,
      *yields() {
        yield false;
      },
      zero: () => 0n,
      "a list": () => [false, "a reason"],
      "a list of promises": () => [Promise.resolve(false)],
      "throws no Error": () => Promise.reject(Object.assign(Object.create(null), { total: 2n })),
      async "fails, then reverts the network"() {
        if (calls++) await network.revert(snapshot);
        return false;
      },
    };
    return name ? checks[name] : null;
  }

  return async ({ users, invariant = "passes", always, options, recover = [], third_argument: third }, further) => {
    const strays = [];
    const steps = Object.entries(users).map(([user, names], at) => [user, names.map((name) => step(name, network.accounts[at], strays))]);
    const given = Object.entries({ recover: recover.map((name) => step(name, network.accounts[0], strays)), ...further, ...options }).map(
      ([name, value]) => [camelCase(name), value],
    );
    const last = third ? await check(third) : { abi, always: await check(always, strays), ...Object.fromEntries(given) };
    return network.explore(Object.fromEntries(steps), await check(invariant, strays), last).finally(() => Promise.all(strays));
  };
}
