// Loaded into every Node.js process of the tests (tests/solc_cache.py). In a solc.cjs, it caches the results of npm's compiler.
const { basename, dirname, join } = require("node:path");

// V8 optimizes a function of the compiler after about this many executed bytes. With its default, optimizing costs more than it saves.
const TIERING_BUDGET_BYTES = 200_000_000;

function cacheCompiler(entry, folder) {
  const { createHash, randomUUID } = require("node:crypto");
  const fs = require("node:fs");
  const compiler = fs.readFileSync(join(dirname(entry), "soljson.js"));

  function run(method, parameters) {
    require("node:v8").setFlagsFromString(`--wasm-tiering-budget=${TIERING_BUDGET_BYTES}`);
    delete require.cache[entry];
    return require(entry)[method](...parameters);
  }

  function cached(method, ...parameters) {
    // A callback may read further sources, which the key does not cover.
    if (parameters.length > 1) return run(method, parameters);
    // Clones with other versions of this script share the folder.
    const key = createHash("sha256").update(fs.readFileSync(__filename)).update(compiler);
    const file = join(folder, key.update(JSON.stringify([method, parameters])).digest("hex"));
    try {
      fs.utimesSync(file, new Date(), new Date());
      return fs.readFileSync(file, "utf8");
    } catch {
      // The result is new, or another run has just evicted it.
    }
    const result = run(method, parameters);
    const partial = `${file}.${randomUUID()}`;
    try {
      fs.writeFileSync(partial, result, { flush: true });
      fs.renameSync(partial, file);
    } catch {
      // The disk is full, or the folder was deleted, or this process runs as another user.
    }
    return result;
  }

  const exports = { version: () => cached("version"), compile: (...parameters) => cached("compile", ...parameters) };
  require.cache[entry] = { id: entry, filename: entry, loaded: true, exports };
}

if (basename(process.argv[1] ?? "") === "solc.cjs" && process.env.TEST_SOLC_CACHE) {
  try {
    cacheCompiler(require.resolve("solc", { paths: [process.cwd(), dirname(process.argv[1])] }), process.env.TEST_SOLC_CACHE);
  } catch (error) {
    // The script reports a missing compiler itself.
    if (error.code !== "MODULE_NOT_FOUND") throw error;
  }
}
