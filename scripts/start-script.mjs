// Part of the build: works out how the bundle's largest module, `start-….js`, can run as a script, because Node lets a program keep the
// code of functions that have run only for scripts. The result is `start-script.json`, which src/compile/loader/code-cache.ts reads and describes. The module itself stays
// an ordinary one, for programs and bundlers that import it.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { parseSync } from "oxc-parser";

export function describeStartScript(folder, file) {
  // In ASCII, a text needs no decoding and half the memory, and positions in it are those in the file.
  let text = readFileSync(join(folder, file), "utf8").replace(
    /[\u0080-\uffff]/g,
    (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  const { program, module } = parseSync(file, text);
  text = withVar(text, program);
  writeFileSync(join(folder, file), text);
  const imports = program.body.filter(({ type }) => type === "ImportDeclaration");
  const exports = program.body.at(-1);
  const given = imports.flatMap(({ specifiers }) => specifiers.map(({ local }) => local.name));
  const localOf = new Map(exports.specifiers.map(({ exported, local }) => [exported.name, local.name]));
  const returned = [...new Set(localOf.values())];
  refuseChangingExports(program, returned);

  const edits = [];
  const replace = (start, end, by) => {
    const lines = "\n".repeat(text.slice(start, end).split("\n").length - 1);
    if (by.length + lines.length > end - start) throw new Error(`${file} has no room for ${by}`);
    edits.push([start, (by + lines).padEnd(end - start)]);
  };
  replace(0, imports.at(-1).end, `(function ($mport, import_meta, ${given}) { "use strict";`);
  replace(exports.start, exports.end, `return [${returned}]; })`);
  const inside = new Map();
  for (const { start, end } of module.importMetas) replace(start, end, "import_meta");
  for (const { start, moduleRequest } of module.dynamicImports) {
    replace(start, start + "import".length, "$mport");
    const [, path] = /^"(\.[^"]+)"$/.exec(text.slice(moduleRequest.start, moduleRequest.end)) ?? [];
    const passed = path && passedOn(join(folder, path), file);
    if (passed) inside.set(path, passed.map(([name, as]) => `${as}: ${localOf.get(name)}`).join());
  }

  const standIn = [
    ...imports.map((each) => cheaperImport(each) ?? text.slice(each.start, each.end)),
    `const $inside = new Map([${[...inside].map(([name, members]) => `["${name}", () => ({ ${members} })]`)}]);`,
    "const $mport = (name) => ($inside.has(name) ? Promise.resolve().then($inside.get(name)) : import(name));",
    `const [${returned}] = globalThis[Symbol.for("maceken.startScript")]()($mport, import.meta, ${given});`,
    text.slice(exports.start),
  ].join("\n");
  writeFileSync(join(folder, "start-script.json"), JSON.stringify({ file, sum: crc32(text), edits, standIn }));
}

/**
 * Declares the module's variables with `var`, in the same columns. At each use of a `const` or `let` in a function, the engine checks that it
 * has its value, and counts that against the length up to which it inlines. The build by files, which tests use, keeps the checks.
 */
function withVar(text, program) {
  const bytes = Buffer.from(text, "latin1");
  for (const { type, kind, start } of program.body)
    if (type === "VariableDeclaration") bytes.write("var".padEnd(kind.length), start);
  return bytes.toString("latin1");
}

/** An import of one of Node's modules reads all its exports, and some of those load further modules. */
function cheaperImport({ source, specifiers }) {
  if (!source.value.startsWith("node:") || specifiers.some(({ type }) => type !== "ImportSpecifier")) return undefined;
  const names = specifiers.map(({ imported, local }) => `${imported.name}: ${local.name}`);
  return `const { ${names} } = process.getBuiltinModule("${source.value}");`;
}

/** The stand-in exports the values that the script returns once. */
function refuseChangingExports(program, names) {
  const changing = program.body
    .filter(({ type, kind }) => type === "VariableDeclaration" && kind === "let")
    .flatMap(({ declarations }) => declarations.map(({ id }) => id.name))
    .filter((name) => names.includes(name));
  if (changing.length > 0)
    throw new Error(`a module that a start loads exports a variable to one that it does not load: ${changing}`);
}

/** The names, as [there, here], if the module at `path` only exports names of `file`. Such a module need not be read. */
function passedOn(path, file) {
  const text = readFileSync(path, "utf8");
  // Parsing the large modules only to reject them would slow each build down.
  if (!text.startsWith("export {")) return undefined;
  const [only, ...more] = parseSync(path, text).program.body;
  if (more.length > 0 || only.type !== "ExportNamedDeclaration" || only.source?.value !== `./${file}`) return undefined;
  return only.specifiers.map(({ local, exported }) => [local.name, exported.name]);
}
