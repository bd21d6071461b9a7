/**
 * One version of a program as text, compiled and evaluated as the loader would, so that several versions of the same classes
 * can follow each other in one process: the classes of the package `shop` are from then on those of the version evaluated last.
 */
import { createRequire } from "node:module";
import * as maceken from "#maceken/index.js";
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { forgetPackage } from "./forget-package.ts";
import type { AppDefinition } from "#maceken/service/app.js";
import { Counter, Idle, Scripted } from "./services.ts";

export interface Modules {
  /** By class path, such as `shop/bank`; each sees what those before it export. The last one's `default` is the app. */
  readonly [classPath: string]: string;
}

const require = createRequire(import.meta.url);
const common = { ...maceken, Counter, Idle, Scripted };

/** Compiling again took a third of the time of tests that go back and forth between versions. */
const recentlyCompiled = new Map<string, string>();

function compiled(classPath: string, text: string): string {
  const key = `${classPath}\n${text}`;
  if (recentlyCompiled.size > 20) recentlyCompiled.clear();
  const code =
    recentlyCompiled.get(key) ??
    compileModule({ code: text, filename: "version.cjs", format: "commonjs", classPath }).code;
  recentlyCompiled.set(key, code);
  return code;
}

/** Finds maceken, the helpers of a compiler, and what the program's own modules export. */
function requireFor(exported: object): (name: string) => unknown {
  return (name) => (name === "maceken" ? maceken : name.startsWith(".") ? exported : require(name));
}

/**
 * A single text is the module `shop/bank`. Exports are written as `exports.Name = …`, the app as `exports.default`. `changed` is given the compiled code.
 * The names of maceken need no import, nor do `Counter`, `Idle` and `Scripted`.
 */
export function programVersion(source: string | Modules, changed?: (code: string) => string): AppDefinition {
  return programExports(source, changed)["default"];
}

/** The same, but returns all that the program exports, for scripts that use its classes. */
export function programExports(source: string | Modules, changed = (code: string) => code): Record<string, any> {
  forgetPackage("shop");
  const modules = typeof source === "string" ? { "shop/bank": source } : source;
  const exported: Record<string, unknown> = {};
  for (const [classPath, text] of Object.entries(modules)) {
    const code = compiled(classPath, text);
    const module = { exports: exported };
    const scope = { ...common, ...exported, exports: exported, module, require: requireFor(exported) };
    new Function(...Object.keys(scope), `{ ${changed(code)}\n}`)(...Object.values(scope));
    if (module.exports !== exported) Object.assign(exported, module.exports);
  }
  return exported;
}
