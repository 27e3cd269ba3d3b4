#!/usr/bin/env node
// Stands in for the program solc with the compiler from npm, so that Wake downloads nothing. It reads standard JSON.
const fs = require("node:fs");
const solc = require(process.env.SOLC_PACKAGE);

const input = JSON.parse(fs.readFileSync(0, "utf8"));
for (const [name, source] of Object.entries(input.sources)) {
  input.sources[name] = { content: source.content ?? fs.readFileSync(source.urls[0], "utf8") };
}
// This 32-bit build writes the negative ids of built-in names as unsigned numbers.
const signed = (_, value) => (typeof value === "number" && value >= 2 ** 31 ? value - 2 ** 32 : value);
process.stdout.write(JSON.stringify(JSON.parse(solc.compile(JSON.stringify(input)), signed)));
