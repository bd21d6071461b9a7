/**
 * examples/same-order has one order in each of these systems. Their packages are installed only here, so this is where that code
 * is checked against their types.
 */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { removeDirectory, typeCheck, writeFiles } from "../../test/lib/consumer-project.ts";

const example = new URL("../../examples/same-order/", import.meta.url);
const folder = fileURLToPath(new URL(".maceken-page", import.meta.url));

/** Returns the compiler's messages, empty if there are none. Takes some seconds. */
export function pageErrors(): string {
  const programs = readdirSync(example).filter((name) => name.endsWith(".ts") && name !== "maceken.ts");
  writeFiles(folder, {
    "package.json": '{ "type": "module" }',
    ...Object.fromEntries(programs.map((name) => [name, readFileSync(new URL(name, example), "utf8")])),
  });
  try {
    const check = (isOfCloudflare: boolean): string => {
      const names = programs.filter((name) => (name === "durable-object.ts") === isOfCloudflare);
      const types = [isOfCloudflare ? "@cloudflare/workers-types" : "node"];
      return typeCheck(folder, names, { types, allowImportingTsExtensions: true }).output;
    };
    return check(false) + check(true);
  } finally {
    removeDirectory(folder);
  }
}
