// Runs Uniswap v3 and Safe 1.4.1 from their npm artifacts. Every transaction uses the node's own gas estimate, and must succeed.
// Usage: node tests/e2e/real_protocols.mjs RPC_URL   (`make clients` installs the packages)
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { ethers } from "ethers";

const TEST_ACCOUNT_0 = "0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80";
const RECEIPT_TIMEOUT_MS = 90_000;
const POLL_MS = 100;
const POOL_FEE = 500;
const NO_DEADLINE = 2n ** 40n;
const NOBODY = ethers.ZeroAddress;

const require = createRequire(import.meta.url);
const artifacts = (folder) => (path) => require(`${folder}/contracts/${path}.sol/${path.split("/").pop()}.json`);
const core = artifacts("@uniswap/v3-core/artifacts");
const periphery = artifacts("@uniswap/v3-periphery/artifacts");
const safeContracts = artifacts("@safe-global/safe-contracts/build/artifacts");

const provider = new ethers.JsonRpcProvider(process.argv[2], undefined, { cacheTimeout: -1, staticNetwork: true, batchMaxCount: 1 });
const byAddress = (addressOf) => (a, b) => (BigInt(addressOf(a)) < BigInt(addressOf(b)) ? -1 : 1);

/** Waits until a transaction is mined, and returns its receipt. Throws if the transaction is rejected, reverts or is never mined. */
async function succeed(step, sending) {
  const { hash } = await sending.catch((error) => {
    throw new Error(`${step}: ${error.info?.error?.message ?? error.error?.message ?? error.message}`);
  });
  for (const deadline = Date.now() + RECEIPT_TIMEOUT_MS; Date.now() < deadline; await sleep(POLL_MS)) {
    const receipt = await provider.getTransactionReceipt(hash);
    if (receipt === null) continue;
    if (receipt.status !== 1) throw new Error(`${step}: ${hash} failed after ${receipt.gasUsed} gas`);
    console.log(`${step}: ${receipt.gasUsed} gas, ${receipt.logs.length} logs`);
    return receipt;
  }
  throw new Error(`${step}: ${hash} was accepted but not mined`);
}

/** Throws unless two values are equal. */
function expectEqual(what, actual, expected) {
  if (actual !== expected) throw new Error(`${what} is ${actual}, not ${expected}`);
}

/** Sends transactions that do not depend on each other with consecutive nonces, and returns their receipts. */
async function sendTogether(wallet, steps) {
  let nonce = await wallet.getNonce();
  const sent = [];
  for (const [step, request] of steps) {
    const sending = wallet.sendTransaction({ ...(await request), nonce: nonce++ });
    await sending.catch(() => {}); // `succeed` reports the error with the name of the step.
    sent.push([step, sending]);
  }
  return Promise.all(sent.map(([step, sending]) => succeed(step, sending)));
}

/** Deploys contracts, each given as [artifact, ...constructor arguments], and returns them. */
async function deploy(wallet, ...contracts) {
  const steps = contracts.map(([{ contractName, abi, bytecode }, ...values]) => [
    `deploy ${contractName}`,
    new ethers.ContractFactory(abi, bytecode).getDeployTransaction(...values),
  ]);
  const receipts = await sendTogether(wallet, steps);
  return receipts.map((receipt, index) => new ethers.Contract(receipt.contractAddress, contracts[index][0].abi, wallet));
}

/** Deploys two tokens and the Uniswap contracts, and lets the router and the position manager spend the tokens. */
async function deployUniswap(wallet) {
  const token = [safeContracts("test/ERC20Token")];
  const wrappedCoin = wallet.address; // No step uses it.
  const [factory, library, ...tokens] = await deploy(wallet, [core("UniswapV3Factory")], [periphery("libraries/NFTDescriptor")], token, token);
  const unlinked = periphery("NonfungibleTokenPositionDescriptor");
  const linked = { ...unlinked, bytecode: unlinked.bytecode.replace(/__\$\w+\$__/g, library.target.slice(2)) };
  const [router, quoter, descriptor] = await deploy(
    wallet,
    [periphery("SwapRouter"), factory.target, wrappedCoin],
    [periphery("lens/QuoterV2"), factory.target, wrappedCoin],
    [linked, wrappedCoin, ethers.encodeBytes32String("ETH")],
  );
  const [manager] = await deploy(wallet, [periphery("NonfungiblePositionManager"), factory.target, wrappedCoin, descriptor.target]);
  const approve = (each, spender) => ["approve", each.approve.populateTransaction(spender.target, ethers.MaxUint256)];
  await sendTogether(wallet, tokens.flatMap((each) => [approve(each, router), approve(each, manager)]));
  return { factory, router, quoter, manager, tokens: tokens.sort(byAddress((each) => each.target)) };
}

/** Creates a pool, provides liquidity, swaps within one price range and across ten, and collects the fees. */
async function useUniswap(wallet) {
  const { factory, router, quoter, manager, tokens } = await deployUniswap(wallet);
  const pair = tokens.map((token) => token.target);
  await succeed("create pool", manager.createAndInitializePoolIfNecessary(...pair, POOL_FEE, 2n ** 96n));
  const pool = new ethers.Contract(await factory.getPool(...pair, POOL_FEE), core("UniswapV3Pool").abi, wallet);

  const mint = (ticks) =>
    manager.interface.encodeFunctionData("mint", [[...pair, POOL_FEE, -ticks, ticks, 10n ** 12n, 10n ** 12n, 0, 0, wallet.address, NO_DEADLINE]]);
  await succeed("mint", manager.multicall([mint(887_270)]));
  // This takes 3.5 million gas, and far longer than an ordinary transaction.
  await succeed("mint 10", manager.multicall(Array.from({ length: 10 }, (_, index) => mint(100 * (index + 1)))));

  // A swap that moves the price writes to the pool's oracle only if the block's time has changed. So its estimate needs the next block.
  for (const amount of [10n ** 9n, 12n * 10n ** 12n]) {
    const [quoted] = await quoter.quoteExactInputSingle.staticCall([...pair, amount, POOL_FEE, 0]);
    const before = await tokens[1].balanceOf(wallet.address);
    await succeed(`swap ${amount}`, router.exactInputSingle([...pair, POOL_FEE, wallet.address, NO_DEADLINE, amount, 0, 0]));
    expectEqual("the swap's output", (await tokens[1].balanceOf(wallet.address)) - before, quoted);
  }

  expectEqual("the type of the position's metadata", (await manager.tokenURI(1)).split(",")[0], "data:application/json;base64");
  await succeed("grow the oracle to 500 slots", pool.increaseObservationCardinalityNext(500));
  await succeed("collect", manager.collect([1, wallet.address, 2n ** 128n - 1n, 2n ** 128n - 1n]));
}

/** Creates a Safe with two owners, and lets it pay tokens to one receiver and then to 100. */
async function useSafe(wallet) {
  const owners = [wallet, new ethers.Wallet(ethers.id("second owner"))].sort(byAddress((owner) => owner.address));
  const names = ["test/ERC20Token", "SafeL2", "proxies/SafeProxyFactory", "libraries/MultiSendCallOnly"];
  const [token, singleton, proxies, multiSend] = await deploy(wallet, ...names.map((name) => [safeContracts(name)]));
  const setup = singleton.interface.encodeFunctionData("setup", [owners.map((owner) => owner.address), 2, NOBODY, "0x", NOBODY, NOBODY, 0, NOBODY]);
  const created = await succeed("create Safe", proxies.createProxyWithNonce(singleton.target, setup, 0));
  const safe = singleton.attach(created.logs[0].address);
  await succeed("fund Safe", token.transfer(safe.target, 101));

  const payment = (receiver) => {
    const data = token.interface.encodeFunctionData("transfer", [receiver, 1]);
    return ethers.solidityPacked(["uint8", "address", "uint256", "uint256", "bytes"], [0, token.target, 0, ethers.dataLength(data), data]);
  };
  for (const count of [1, 100]) {
    const payments = Array.from({ length: count }, (_, index) => payment(ethers.dataSlice(ethers.id(`${count} ${index}`), 12)));
    const delegateCall = [multiSend.target, 0, multiSend.interface.encodeFunctionData("multiSend", [ethers.concat(payments)]), 1];
    const transaction = [...delegateCall, 0, 0, 0, NOBODY, NOBODY];
    const hash = await safe.getTransactionHash(...transaction, await safe.nonce());
    const signatures = ethers.concat(owners.map((owner) => owner.signingKey.sign(hash).serialized));
    await succeed(`Safe pays ${count}`, safe.execTransaction(...transaction, signatures));
  }
  expectEqual("the Safe's balance", await token.balanceOf(safe.target), 0n);
}

const protocols = [useUniswap, useSafe];
const wallets = protocols.map((use) => new ethers.Wallet(ethers.id(use.name), provider));
const funding = wallets.map((wallet) => ["fund a wallet", { to: wallet.address, value: ethers.parseEther("10") }]);
await sendTogether(new ethers.Wallet(TEST_ACCOUNT_0, provider), funding);
const results = await Promise.allSettled(protocols.map((use, index) => use(wallets[index])));
const failures = results.filter((result) => result.status === "rejected").map((result) => `failed: ${result.reason.message}`);
console.log(failures.join("\n") || "all steps succeeded");
process.exit(failures.length ? 1 : 0);
