// Bundles the page into the folder that the first argument specifies.
import { build } from "esbuild";

// @grafana/scenes loads the other packages with `require`. Without this plugin, it would get second copies with their own services.
const alwaysImport = {
  name: "always-import",
  setup({ onResolve, resolve }) {
    onResolve({ filter: /^@grafana\// }, ({ path, kind, resolveDir }) =>
      kind === "require-call" ? resolve(path, { kind: "import-statement", resolveDir }) : undefined,
    );
  },
};

await build({
  absWorkingDir: import.meta.dirname,
  entryPoints: ["main.jsx"],
  outdir: process.argv[2],
  bundle: true,
  format: "esm",
  jsx: "automatic",
  define: { "process.env.NODE_ENV": '"production"', global: "window" },
  loader: { ".ttf": "dataurl" },
  plugins: [alwaysImport],
  logLevel: "error",
});
