/** Reads a module of the tests as text that a program in another folder can use. */
import { readFileSync } from "node:fs";
import { newestDefaults, type TestDefaults } from "./defaults.ts";

/** The text imports the package by its name, and has its own `newestDefaults`. Its lines keep their numbers. */
export function moduleText(file: string | URL): string {
  return moduleTextWith(file, newestDefaults);
}

/** The same for an earlier release, which refuses a value of `defaults` that it does not know. */
export function moduleTextWith(file: string | URL, defaults: TestDefaults): string {
  return readFileSync(file, "utf8")
    .replace("#maceken/index.js", "maceken")
    .replace(/^import \{ newestDefaults \} from .*$/m, `const newestDefaults = ${JSON.stringify(defaults)};`);
}
