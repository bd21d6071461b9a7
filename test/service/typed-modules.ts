/** Loads services whose TypeScript a test has written as text. */
// @ts-nocheck
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { scratchDirectory } from "../lib/scratch.ts";

export function loadTyped(text: string, others: Record<string, string> = {}) {
  const folder = scratchDirectory("typed");
  const main = `import { Service } from "maceken";\n${text}`;
  for (const [name, content] of Object.entries({ ...others, "main.mts": main, "package.json": '{"type":"module"}' })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  return import(pathToFileURL(join(folder, "main.mts")).href);
}

/** Undefined if the call is accepted. Throws if it fails for another reason than its arguments. */
export async function refusalOf(call: Promise<unknown>) {
  try {
    await call;
    return undefined;
  } catch (error) {
    if (error.code !== "MK_ARGUMENTS_INVALID") throw error;
    return error;
  }
}
