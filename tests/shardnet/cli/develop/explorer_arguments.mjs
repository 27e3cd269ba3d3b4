// Reads [[parameter, text], …] from stdin. Prints the encoding of each by the explorer in the given folder, or null if it is refused.
import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

const { BadInput, encodeArgument, joined } = await import(pathToFileURL(`${process.argv[2]}/contract/arguments.js`));

console.log(JSON.stringify(JSON.parse(readFileSync(0, "utf8")).map(([parameter, text]) => {
  try {
    return joined([parameter], [encodeArgument(parameter, text)]);
  } catch (error) {
    if (error instanceof BadInput) return null;
    throw error;
  }
})));
