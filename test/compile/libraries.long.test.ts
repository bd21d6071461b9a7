/**
 * Goal: the compiler takes real code of every age and style. Method: every JavaScript file of the installed packages is compiled,
 * and the result is parsed again and compared with the source. That compiled libraries also do the same is tested in test/third-party/.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { parseSync } from "oxc-parser";
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { detectFormat } from "#maceken/compile/module/detect-format.js";

const installed = join(dirname(createRequire(import.meta.url).resolve("zod/package.json")), "..");

function* scripts(folder: string): Generator<string> {
  for (const name of readdirSync(folder)) {
    const path = join(folder, name);
    if (statSync(path).isDirectory()) yield* scripts(path);
    else if (/\.[cm]?js$/.test(name)) yield path;
  }
}

/** The errors of a text, and the names that it exports. */
function parsed(code: string, sourceType: ReturnType<typeof detectFormat>): { errors: string[]; names: unknown[] } {
  const { errors, module } = parseSync("text.js", code, { lang: "js", sourceType });
  return {
    errors: errors.map(({ message }) => message),
    names: module.staticExports.flatMap(({ entries }) => entries.map(({ exportName }) => exportName.name)),
  };
}

const packages = readdirSync(installed)
  .filter((name) => !name.startsWith("."))
  .map((name) => ({ name, paths: [...scripts(join(installed, name))] }))
  .filter(({ paths }) => paths.length > 0);

test("there is much code to try", () => {
  const files = packages.flatMap(({ paths }) => paths).length;
  assert.ok(packages.length > 50 && files > 1_000, `${files} files of ${packages.length} packages`);
});

for (const { name, paths } of packages) {
  test(`compiled files parse, export the same names and keep their number of lines: ${name}`, () => {
    for (const path of paths) {
      const source = readFileSync(path, "utf8");
      const format = detectFormat(path, source);
      const { code, map } = compileModule({ code: source, filename: path, format, classPath: "x" });
      const { errors, names } = parsed(code, format);
      assert.deepEqual(errors, [], path);
      if (format === "module") assert.deepEqual(names, parsed(source, format).names, path);
      if (map !== null) assert.equal(code.split("\n").length, source.replace(/^\ufeff/, "").split("\n").length, path);
    }
  });
}
