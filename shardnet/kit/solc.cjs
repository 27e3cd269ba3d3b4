#!/usr/bin/env node
// Runs the compiler of npm's `solc` package for forge, on machines where forge cannot download one. Set `solc` in foundry.toml to this file.
const { readFileSync } = require("node:fs");

function loadCompiler() {
  try {
    return require(require.resolve("solc", { paths: [process.cwd(), __dirname] }));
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
