/** Installs versions of app.ts, each in a folder of its own, as a deployment does. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../../..", import.meta.url));
const first = readFileSync(new URL("app.ts", import.meta.url), "utf8");

/** Returns the folder, which has carts.ts and outside.ts. */
export function install(parent: string, version: number): string {
  const folder = join(parent, `version-${version}`);
  const added = Array.from({ length: version - 1 }, (_, at) => `receive${at + 2}`);
  const methods = added.map(
    (name) => `  ${name}(f: string, n: number, a: number) { return this.receive1(f, n, a); }\n`,
  );
  const text = first
    .replace("const version = 1", `const version = ${version}`)
    .replace("receive1: true,", `$& ${added.map((name) => `${name}: true,`).join(" ")}`)
    .replace("  receive1(", `${methods.join("")}$&`);
  mkdirSync(join(folder, "node_modules"), { recursive: true });
  symlinkSync(root, join(folder, "node_modules/maceken"));
  writeFileSync(join(folder, "package.json"), '{ "name": "shop", "type": "module" }');
  writeFileSync(join(folder, "carts.ts"), text);
  writeFileSync(join(folder, "outside.ts"), 'export { outside as default } from "./carts.ts";');
  return folder;
}
