/**
 * Determines the format of a module as Node does: by its extension, then by the nearest package.json, then by its
 * syntax (source-compiler.ts handles the last case). Also says which files the compiler can compile.
 */
import { dirname, extname } from "node:path";
import { nearestPackage } from "./class-path.ts";

export type ModuleFormat = "module" | "commonjs";

const byExtension: Readonly<Record<string, ModuleFormat | "package">> = {
  ".mjs": "module",
  ".mts": "module",
  ".cjs": "commonjs",
  ".cts": "commonjs",
  ".js": "package",
  ".ts": "package",
  ".tsx": "package",
  "": "package",
};

/** False for JSON, WebAssembly and native modules, which are not compiled. */
export function isCompilable(filename: string): boolean {
  return Object.hasOwn(byExtension, extname(filename));
}

export function isTypeScript(filename: string): boolean {
  return /\.[cm]?tsx?$/.test(filename);
}

/** Whether the file belongs to an installed package. */
export function isDependency(filename: string): boolean {
  return /[\\/]node_modules[\\/]/.test(filename);
}

/** Undefined if only the syntax shows the format. */
export function declaredFormat(filename: string): ModuleFormat | undefined {
  const known = byExtension[extname(filename)];
  return known === "package" ? nearestPackage(dirname(filename))?.type : known;
}

/** Ends the URL of a module of an earlier version that is loaded for its suspended functions. */
export const retiredMark = "?maceken-retired";

/** The real paths of the retired modules. Node loads CommonJS by its path, without the mark of the URL. */
export const retiredFiles = new Set<string>();

export function isRetired(url: string): boolean {
  return url.endsWith(retiredMark);
}
