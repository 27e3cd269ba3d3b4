#!/usr/bin/env node
// Runs the compiler of npm's `solc` package for forge, on machines where forge cannot download one. Set `solc` in foundry.toml to this file.
const { readdirSync, readFileSync } = require("node:fs");

function loadCompiler() {
  // A node runs this script in an empty temporary folder. Any user of the machine could put a package into /tmp/node_modules.
  const paths = readdirSync(".").length ? [process.cwd(), __dirname] : [__dirname, process.cwd()];
  try {
    return require(require.resolve("solc", { paths }));
  } catch (error) {
    if (error.code !== "MODULE_NOT_FOUND") throw error;
    console.error("The npm package solc is missing: run `npm install --save-dev solc`.");
    process.exit(1);
  }
}

if (process.argv.includes("--version")) {
  console.log(`solc, the solidity compiler\nVersion: ${loadCompiler().version()}`);
} else if (process.argv.includes("--standard-json")) {
  process.stdout.write(loadCompiler().compile(readFileSync(0, "utf8")));
} else {
  console.error("usage: solc.cjs --version | --standard-json");
  process.exitCode = 1;
}
