// Bundles the console's script and styles, for the program (build.mjs) and for scripts/console-preview.
import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const here = dirname(fileURLToPath(import.meta.url));

/** Each shape of an icon has a random key, which does not compress. Preact needs no keys for children that never change. */
const iconsWithoutKeys = {
  name: "icons without keys",
  setup: (plugin) => plugin.onLoad({ filter: /lucide-preact.*\/icons\/[\w-]+\.m?js$/ }, async ({ path }) => ({
    contents: (await readFile(path, "utf8")).replace(/,\s*key: "\w+"/g, ""),
  })),
};

/** A call of h() takes the children as arguments, which is shorter than the automatic runtime's property "children". */
const classicJsx = { tsconfigRaw: {}, jsx: "transform", jsxFactory: "h", jsxFragment: "Fragment", inject: ["./src/jsx.ts"] };

async function bundle(entry) {
  const made = await build({
    absWorkingDir: here, entryPoints: [entry], bundle: true, minify: true, write: false, target: "es2022", format: "esm",
    ...classicJsx, legalComments: "none", logLevel: "warning", charset: "utf8", plugins: [iconsWithoutKeys],
  });
  return made.outputFiles[0].contents;
}

/** Returns the name, the content type and the bytes of each file. */
export async function bundleConsole() {
  return [
    ["app.js", "text/javascript; charset=utf-8", await bundle("src/main.tsx")],
    ["app.css", "text/css; charset=utf-8", await bundle("src/style.css")],
  ];
}
