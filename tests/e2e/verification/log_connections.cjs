// Preloaded into Node.js. Appends the target of each TCP connection to the file that CONNECTIONS names, before any lookup of its name.
const { appendFileSync } = require("node:fs");
const { Socket } = require("node:net");

const { connect } = Socket.prototype;
Socket.prototype.connect = function (...given) {
  const [target, host] = given.flat();
  // Hardhat 3's loader of TypeScript connects to a local socket by its path.
  const isPath = (typeof target === "string" && target.startsWith("/")) || target.path;
  if (!isPath) appendFileSync(process.env.CONNECTIONS, `${target.host ?? host}:${target.port ?? target}\n`);
  return connect.apply(this, given);
};
