/** Installs versions of app.ts, each in a folder of its own, as a deployment does. */
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { moduleText } from "../../lib/module-text.ts";

export const root = fileURLToPath(new URL("../../..", import.meta.url));
const first = moduleText(new URL("app.ts", import.meta.url));

export class Versions {
  /** The address of one key in each part. */
  readonly witnesses: readonly string[];
  readonly #parent: string;
  #latest = 0;

  constructor(parent: string, witnesses: readonly string[]) {
    this.#parent = parent;
    this.witnesses = witnesses;
  }

  /** The folder has carts.ts and outside.ts. */
  folderOf(version: number): string {
    return join(this.#parent, `version-${version}`);
  }

  /** Returns the number of the new version. `lagMs`: see app.ts. */
  installNext(lagMs = 0): number {
    const version = ++this.#latest;
    const folder = this.folderOf(version);
    const added = Array.from({ length: version - 1 }, (_, at) => `receive${at + 2}`);
    const methods = added.map(
      (name) => `  ${name}(f: string, n: number, a: number) { return this.receive1(f, n, a); }\n`,
    );
    const text = first
      .replace("const version = 1", `const version = ${version}`)
      .replace("witnesses: readonly string[] = []", `witnesses = ${JSON.stringify(this.witnesses)}`)
      .replace("lagMs: number = 0", `lagMs = ${lagMs}`)
      .replace('refusalFile = ""', `refusalFile = ${JSON.stringify(this.#refusalFile(version))}`)
      .replace("receive1: true,", `$& ${added.map((name) => `${name}: true,`).join(" ")}`)
      .replace("  receive1(", `${methods.join("")}$&`);
    mkdirSync(join(folder, "node_modules"), { recursive: true });
    symlinkSync(root, join(folder, "node_modules/maceken"));
    writeFileSync(join(folder, "package.json"), '{ "name": "shop", "type": "module" }');
    writeFileSync(join(folder, "carts.ts"), text);
    writeFileSync(join(folder, "outside.ts"), 'export { outside as default } from "./carts.ts";');
    return version;
  }

  #refusalFile(version: number): string {
    return join(this.#parent, `refusal-${version}`);
  }

  /** From now on the upgrade to this version throws for this witness. */
  spoil(version: number, witness: string): void {
    writeFileSync(this.#refusalFile(version), witness);
  }

  isSpoiled(version: number): boolean {
    return existsSync(this.#refusalFile(version));
  }
}
