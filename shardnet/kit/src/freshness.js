// Detects an artifact of forge or Hardhat whose sources have changed since it was compiled.
// shardnet/client/abis/freshness.py does the same for Python, and explains when a build is provably stale.
import { existsSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { keccak256 } from "viem";
import { printable } from "./errors.js";

const PROJECT_FILES = ["foundry.toml", "package.json", "ape-config.yaml", ".git"];
/** Hardhat 3 names a source `project/PATH` or `npm/PACKAGE@VERSION/PATH`. */
const HARDHAT_PREFIX = /^project\/|^npm\/(.+?)@([^/]+)\//;
const BUILD_FOLDERS = ["out", "artifacts", "build"];
const checked = new WeakSet();

/**
 * Throw if an artifact is provably stale. If that is only suspected, emit a `StaleBuildWarning`, once for each artifact.
 * Without `path`, look for the artifact in the build folders of the current project.
 */
export function checkBuild(artifact, path) {
  if (checked.has(artifact)) return;
  let stale;
  try {
    const place = resolve(path instanceof URL ? fileURLToPath(path) : path ?? placeOf(artifact));
    // An imported artifact may be an older copy with the same code, so the file in the build folder decides.
    stale = findStaleness(path ? artifact : readJson(place), place);
  } catch {
    return; // The artifact has another format, or no build information.
  }
  if (stale?.isProven) throw new Error(stale.sentence);
  checked.add(artifact);
  if (stale) process.emitWarning(stale.sentence, "StaleBuildWarning");
}

const readJson = (path) => JSON.parse(readFileSync(path, "utf8"));
const isInside = (path, folder) => path.startsWith(folder + sep);
const stringsIn = (value) => (typeof value === "string" ? [value] : Object.values(value ?? {}).flatMap(stringsIn));

/** Return the content of a JSON file that a project need not have, or an empty object. */
function readOptional(...parts) {
  try {
    return readJson(join(...parts)) ?? {};
  } catch {
    return {};
  }
}

/** Return forge's record of its last build in the project `root`, or null. Hardhat 2 uses the same file name. */
function forgeCache(root) {
  const cache = readOptional(root, "cache/solidity-files-cache.json");
  return cache.paths?.artifacts ? cache : null;
}

/** Return the artifacts that forge's last build has written for `source`, relative to its output folder. */
function forgeOutputs(cache, source) {
  return stringsIn(cache?.files?.[source]?.artifacts).filter((each) => each.endsWith(".json"));
}

/** Return the source file and the name of an artifact's contract. */
function targetOf({ inputSourceName, sourceName, contractName, metadata }) {
  return sourceName ? [inputSourceName ?? sourceName, contractName] : Object.entries(metadata.settings.compilationTarget)[0];
}

/** Return the file of an imported artifact in the current project, or undefined if no file has its code. */
function placeOf(artifact) {
  const [source, name] = targetOf(artifact);
  const cache = forgeCache(".");
  const out = cache?.paths.artifacts ?? "out";
  const places = artifact.sourceName
    ? [join("artifacts", artifact.sourceName, `${name}.json`)]
    : [join(basename(source), `${name}.json`), ...forgeOutputs(cache, source)].map((each) => resolve(out, each));
  return places.find((path) => JSON.stringify(readOptional(path).bytecode) === JSON.stringify(artifact.bytecode));
}

/** Return `{ sentence, isProven }` if a source has changed, and otherwise null. */
function findStaleness(artifact, path) {
  const [source, name] = targetOf(artifact);
  // forge and Hardhat write to a folder with the source's name. Elsewhere, the file is a copy, which no build updates.
  const root = basename(dirname(path)) === basename(source) && above(path, (folder) => find(folder, source));
  if (!root) return null;
  const isHardhat = Boolean(artifact.sourceName);
  const sources = isHardhat ? hardhatSources(hardhatBuild(artifact, path), source) : artifact.metadata.sources;
  const hasChanged = (each) => find(root, each) && sources[each].keccak256 && differs(resolve(root, find(root, each)), sources[each].keccak256);
  const changed = [...new Set([source, ...Object.keys(sources)])].filter(hasChanged);
  if (changed.length === 0) return null;
  const cache = isHardhat ? null : forgeCache(root);
  const proven = changed.find((each) => isSamePackage(root, each));
  const isPreprocessed = isHardhat ? existsSync(join(root, "node_modules/hardhat-preprocessor")) : isLinkedDynamically(root, source, cache);
  const fix = remedy(root, path, isHardhat ? "npx hardhat compile" : "forge build", forgeOutputs(cache, source));
  return {
    sentence: printable(`The build of ${name} is out of date, because ${find(root, proven ?? changed[0])} has changed: ${fix}.`),
    isProven: Boolean(proven) && isOwnOutput(root, path, cache) && !isPreprocessed,
  };
}

/** Return whether `path` is in a folder to which the project's build writes. Nobody builds an installed package. */
function isOwnOutput(root, path, cache) {
  const folders = cache ? [...BUILD_FOLDERS, cache.paths.artifacts] : BUILD_FOLDERS;
  return !root.split(sep).includes("node_modules") && folders.some((folder) => isInside(path, resolve(root, folder)));
}

/** Return whether forge's `dynamic_test_linking` applies to `source`. Even a new build can then have other hashes than the files. */
function isLinkedDynamically(root, source, cache) {
  if (!cache?.preprocessed) return false;
  return [cache.paths.tests, cache.paths.scripts].some((folder) => isInside(resolve(root, source), resolve(root, folder)));
}

/** Return false if the source `name` is from another version of a package than the project's own, as an indirect dependency can be. */
function isSamePackage(root, name) {
  const [, npm, version] = name.match(HARDHAT_PREFIX) ?? [];
  return !npm || version === "local" || readOptional(root, "node_modules", npm, "package.json").version === version;
}

/** Say how to build. Prefer the project's script if it runs `tool`, because a tool that npm has installed is not on the PATH. */
function remedy(root, path, tool, outputs) {
  const script = String(readOptional(root, "package.json").scripts?.build);
  const run = `run \`${script.includes(tool.replace(/^npx /, "")) ? "npm run build" : tool}\``;
  // forge leaves the old artifact behind if a contract is renamed or removed.
  const isLeftOver = outputs.length > 0 && !outputs.some((each) => basename(each) === basename(path));
  return isLeftOver ? `delete ${relative(root, path)}, which forge no longer writes, and ${run}` : run;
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
  const hashOf = (name) => keccak256(Buffer.from(input.sources[name].content.replaceAll("\r\n", "\n")));
  return Object.fromEntries([...names].map((name) => [name, { keccak256: hashOf(name) }]));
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

/** Return whether a file has another hash. */
function differs(path, hash) {
  const content = readFileSync(path);
  // forge converts line ends before it compiles, and git may convert them afterwards. Hardhat replaces bytes that are not UTF-8.
  const unix = content.toString().replaceAll("\r\n", "\n");
  return [content, unix, unix.replaceAll("\n", "\r\n")].every((text) => keccak256(Buffer.from(text)) !== hash);
}
