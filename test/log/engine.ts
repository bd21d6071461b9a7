/**
 * A simulated engine for logs: a Map of files and an epoch. Commits wait in `sent` until they are applied, and their answers in `answers` until
 * they are told, so that a test can lose or delay each of them.
 */
import assert from "node:assert/strict";
import { MirroredDisk, type FileChange } from "#maceken/log/disk/mirrored-disk.js";
import { TestDisk } from "../lib/test-disk.ts";
import { directory } from "./harness.ts";

interface Sent {
  readonly epoch: number;
  readonly changes: readonly FileChange[];
  readonly callback: (isTakenOver: boolean) => void;
}

export class Engine {
  epoch = 0;
  readonly files = new Map<string, { position: number; bytes: Uint8Array }[]>();
  /** On their way to the engine, and answers on their way back. */
  readonly sent: Sent[] = [];
  readonly answers: (() => void)[] = [];

  apply({ epoch, changes, callback }: Sent): void {
    const isTakenOver = epoch !== this.epoch;
    if (!isTakenOver) for (const change of changes) this.#change(change);
    this.answers.push(() => callback(isTakenOver));
  }

  #change(change: FileChange): void {
    const pieces = this.files.get(change.name) ?? [];
    if (change.kind === "write") this.files.set(change.name, [...pieces, change]);
    else {
      assert.ok(this.files.has(change.name), `${change.name} is there`);
      this.files.delete(change.name);
      if (change.kind === "rename") this.files.set(change.to, pieces);
    }
  }

  /** A machine that has nothing yet takes over. */
  claim(): { readonly disk: MirroredDisk; readonly memory: TestDisk } {
    const epoch = ++this.epoch;
    const memory = new TestDisk();
    memory.makeDirectory(directory);
    const sizes = [...this.files].map(([name, pieces]): [string, number] => {
      const file = memory.create(`${directory}/${name}`);
      for (const { position, bytes } of pieces) memory.write(file, position, bytes, 0, bytes.length);
      const size = memory.size(file);
      memory.close(file);
      return [name, size];
    });
    const commit = (changes: readonly FileChange[], callback: (isTakenOver: boolean) => void): void =>
      void this.sent.push({ epoch, changes, callback });
    return { memory, disk: new MirroredDisk(memory, { commit }, sizes) };
  }
}
