// Deploys and upgrades each kind of proxy with OpenZeppelin's plugin, and writes the addresses to deployed.json.
const { writeFileSync } = require("node:fs");

module.exports = async (ethers, upgrades) => {
  const factory = (name) => ethers.getContractFactory(name);
  const mined = async (deploying) => (await (await deploying).waitForDeployment()).getAddress();
  const upgraded = async (upgrading) => (await upgrading).deployTransaction.wait();

  const transparent = await mined(upgrades.deployProxy(await factory("Box"), [20], { kind: "transparent" }));
  const uups = await mined(upgrades.deployProxy(await factory("OwnBox"), [20], { kind: "uups" }));
  const beacon = await mined(upgrades.deployBeacon(await factory("Box")));
  const beaconProxy = await mined(upgrades.deployBeaconProxy(beacon, await factory("Box"), [20]));
  await upgraded(upgrades.upgradeProxy(transparent, await factory("BoxV2")));
  await upgraded(upgrades.upgradeProxy(uups, await factory("OwnBoxV2")));
  await upgraded(upgrades.upgradeBeacon(beacon, await factory("BoxV3")));

  const doubled = [];
  for (const proxy of [transparent, uups, beaconProxy]) doubled.push(Number(await (await ethers.getContractAt("BoxV2", proxy)).doubled()));
  const admin = await upgrades.erc1967.getAdminAddress(transparent);
  const first = await upgrades.deployImplementation(await factory("Box"));
  writeFileSync("deployed.json", JSON.stringify({ transparent, admin, uups, beacon, beaconProxy, first, doubled }));
};
