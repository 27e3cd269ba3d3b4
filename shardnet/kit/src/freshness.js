// Warns of an artifact of forge or Hardhat whose sources have changed since it was compiled.
// When in doubt, an artifact counts as fresh: its source may be absent, or it may be an old version kept on purpose.
import { existsSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { keccak256 } from "viem";
import { printable } from "./errors.js";

const PROJECT_FILES = ["foundry.toml", "package.json", "ape-config.yaml", ".git"];
/** Hardhat 3 names a source `project/PATH` or `npm/PACKAGE@VERSION/PATH`. */
const HARDHAT_PREFIX = /^project\/|^npm\/(.+?)@[^/]+\//;
const checked = new WeakSet();

/** Emit a `StaleBuildWarning`, once for each artifact. Without `path`, look for the artifact in `out/` and `artifacts/`. */
export function warnIfStale(artifact, path) {
  let warning;
  try {
    if (checked.has(artifact)) return;
    checked.add(artifact);
    warning = staleWarning(artifact, resolve(path instanceof URL ? fileURLToPath(path) : path ?? placeOf(artifact)));
  } catch {
    return; // The artifact has another format, or no build information.
  }
  if (warning) process.emitWarning(printable(warning), "StaleBuildWarning");
}

const readJson = (path) => JSON.parse(readFileSync(path, "utf8"));

/** Return the source file and the name of an artifact's contract. */
function targetOf({ inputSourceName, sourceName, contractName, metadata }) {
  return sourceName ? [inputSourceName ?? sourceName, contractName] : Object.entries(metadata.settings.compilationTarget)[0];
}

/** Return the file of an imported artifact in the current project. Throw if that file has other code. */
function placeOf(artifact) {
  const [source, name] = targetOf(artifact);
  const path = join(artifact.sourceName ? join("artifacts", artifact.sourceName) : join("out", basename(source)), `${name}.json`);
  if (JSON.stringify(readJson(path).bytecode) !== JSON.stringify(artifact.bytecode)) throw new Error("The artifact is from another build.");
  return path;
}

function staleWarning(artifact, path) {
  const [source, name] = targetOf(artifact);
  // forge and Hardhat write to a folder with the source's name. Elsewhere, the file is a copy, which no build updates.
  const root = basename(dirname(path)) === basename(source) && above(path, (folder) => find(folder, source));
  if (!root) return null;
  const sources = artifact.sourceName ? hardhatSources(hardhatBuild(artifact, path), source) : artifact.metadata.sources;
  const changed = [source, ...Object.keys(sources)].find((each) => find(root, each) && differs(resolve(root, find(root, each)), sources[each].keccak256));
  const command = buildCommand(root, artifact.sourceName ? "npx hardhat compile" : "forge build");
  return changed && `The build of ${name} is out of date, because ${find(root, changed)} has changed: run \`${command}\`.`;
}

/** Return the project's script if it runs `command`, and otherwise `command`. A tool that npm has installed is not on the PATH. */
function buildCommand(root, command) {
  try {
    return readJson(join(root, "package.json")).scripts.build.includes(command.replace(/^npx /, "")) ? "npm run build" : command;
  } catch {
    return command;
  }
}

function hardhatBuild({ buildInfoId }, path) {
  if (!buildInfoId) return readJson(join(dirname(path), readJson(path.replace(/\.json$/, ".dbg.json")).buildInfo.replaceAll("\\", "/")));
  const stem = join(above(path, (folder) => existsSync(join(folder, "build-info"))), "build-info", buildInfoId);
  return { ...readJson(`${stem}.json`), ...readJson(`${stem}.output.json`) };
}

/** Return the hashes of a source and of all that it imports. Hardhat records the sources' text, but version 3 no metadata. */
function hardhatSources({ input, output }, source) {
  const names = new Set([source]);
  for (const name of names) for (const { absolutePath } of output.sources[name].ast.nodes) if (absolutePath) names.add(absolutePath);
  return Object.fromEntries([...names].map((name) => [name, { keccak256: keccak256(Buffer.from(input.sources[name].content)) }]));
}

/** Return the nearest folder above `path` that `fits`, or null. The search never leaves the project or package. */
function above(path, fits) {
  const folder = dirname(path);
  if (fits(folder)) return folder;
  return folder === path || PROJECT_FILES.some((name) => existsSync(join(folder, name))) ? null : above(folder, fits);
}

/** Return the path, relative to `root`, of the file that the compiler calls `name`, or undefined if it is absent. */
function find(root, name) {
  const plain = name.replace(HARDHAT_PREFIX, (_, npm) => (npm ? `node_modules/${npm}/` : ""));
  return [name, plain, `node_modules/${name}`].find((each) => existsSync(resolve(root, each)) && statSync(resolve(root, each)).isFile());
}

/** Return whether a file has another hash. forge converts line ends before it compiles, and git may convert them afterwards. */
function differs(path, hash) {
  const content = readFileSync(path, "latin1"), unix = content.replaceAll("\r\n", "\n");
  return [content, unix, unix.replaceAll("\n", "\r\n")].every((text) => keccak256(Buffer.from(text, "latin1")) !== hash);
}
