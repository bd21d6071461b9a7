/**
 * A copy of an app's module that the trial can edit. It lies beside the original, because its imports are relative.
 * An edit is deployed as in real life: the file changes, and the node starts again.
 */
import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";

export type Edit = readonly [before: string, after: string];

export const holdFailures: Edit = ["app({ version: 1", 'app({ version: 1, failure: "hold"'];

export class DeployedFile {
  readonly url: URL;
  readonly #original: URL;

  /** `path` is relative to the marketplace's folder. */
  constructor(path: string, ...edits: readonly Edit[]) {
    this.#original = new URL(`../${path}`, import.meta.url);
    this.url = new URL(`deployed-${process.pid}.ts`, this.#original);
    this.write(...edits);
    process.once("exit", () => rmSync(this.url, { force: true }));
  }

  /** Writes the original with these edits. The file is replaced atomically, because a node may be starting. */
  write(...edits: readonly Edit[]): void {
    let text = readFileSync(this.#original, "utf8");
    for (const [before, after] of edits) {
      if (!text.includes(before)) throw new Error(`${this.#original} has no ${JSON.stringify(before)}`);
      text = text.replace(before, after);
    }
    const next = new URL(`${this.url}.next`);
    writeFileSync(next, text);
    renameSync(next, this.url);
  }
}
