/** Reads a module of the tests as text that a program in another folder can use. */
import { readFileSync } from "node:fs";

/** The text imports the package by its name. Its lines keep their numbers. */
export function moduleText(file: string | URL): string {
  return readFileSync(file, "utf8").replace("#maceken/index.js", "maceken");
}
