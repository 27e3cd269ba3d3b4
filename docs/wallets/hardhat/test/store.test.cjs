const assert = require("node:assert");
const { join } = require("node:path");
const { ethers } = require("hardhat");
const helpers = require("@nomicfoundation/hardhat-network-helpers");
const { abi, bytecode } = require(join(__dirname, "..", "..", "store.json"));

async function deployed() {
  const [alice] = await ethers.getSigners();
  const store = await (await new ethers.ContractFactory(abi, bytecode, alice).deploy()).waitForDeployment();
  return { store, safe: "0x5afe5afe5afe5afe5afe5afe5afe5afe5afe5afe" };
}

describe("a contract on a development chain", () => {
  it("starts from its fixture", async () => {
    const { store } = await helpers.loadFixture(deployed);
    await store.set(42);
    assert.equal(await store.get(), 42n);
  });

  it("starts from its fixture again", async () => {
    const { store } = await helpers.loadFixture(deployed);
    assert.equal(await store.get(), 0n);
  });

  it("is called by an account without a key", async () => {
    const { store, safe } = await helpers.loadFixture(deployed);
    await helpers.setBalance(safe, ethers.parseEther("1"));
    await store.connect(await ethers.getImpersonatedSigner(safe)).set(7);
    assert.equal(await store.get(), 7n);
  });

  it("reports the data of a revert", async () => {
    const { store } = await helpers.loadFixture(deployed);
    await helpers.setCode(store.target, "0x602a5f5260205ffd");
    await assert.rejects(store.set(1), (error) => BigInt(error.data.data) === 42n);
  });

  it("sees a year pass", async () => {
    await helpers.loadFixture(deployed);
    const before = await helpers.time.latest();
    await helpers.time.increase(365 * 86_400);
    assert.equal((await helpers.time.latest()) - before, 365 * 86_400);
    await helpers.mine(5, { interval: 60 });
    assert.ok((await helpers.time.latest()) - before >= 365 * 86_400 + 240);
  });
});
