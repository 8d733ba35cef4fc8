// Usage: node build.mjs MODULES_DIR OUT_DIR
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

const limitBytes = 150_000;

const [modulesDir, outDir] = process.argv.slice(2).map((path) => resolve(path));
if (!modulesDir || !outDir) {
  console.error("usage: node build.mjs MODULES_DIR OUT_DIR");
  process.exit(2);
}
const source = fileURLToPath(new URL("src", import.meta.url));
const esbuild = createRequire(join(modulesDir, "package.json"))("esbuild");

const { outputFiles } = await esbuild
  .build({
    entryPoints: { console: join(source, "main.tsx") },
    nodePaths: [join(modulesDir, "node_modules")],
    outdir: outDir,
    bundle: true,
    minify: true,
    format: "esm",
    target: "es2024",
    write: false,
  })
  .catch(() => process.exit(1)); // esbuild has printed the errors.

const files = [
  ...outputFiles,
  ...["index.html", "icon.svg"].map((name) => ({
    path: join(outDir, name),
    contents: readFileSync(join(source, name)),
  })),
];
const compressedBytes = files.reduce((sum, { contents }) => sum + gzipSync(contents).length, 0);
console.log(`console: ${compressedBytes} bytes compressed, of at most ${limitBytes}`);
if (compressedBytes > limitBytes) {
  console.error("console: the bundle is too large");
  process.exit(1);
}
mkdirSync(outDir, { recursive: true });
for (const { path, contents } of files) writeFileSync(path, contents);
