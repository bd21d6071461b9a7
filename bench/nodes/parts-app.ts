/** The app of `npm run bench -- parts`. Each of its processes counts its turns and its syncs. */
import { app, type Messages, ref, type Ref, Service } from "maceken";
import { syncs } from "../lib/count-syncs.ts";

export interface PartSample {
  readonly turns: number;
  readonly cpuMs: number;
  readonly syncs: number;
}

let turns = 0;
let isAllowed = false;

const cell = (number: number): Ref<Cell> => ref<Cell>("cells", `key${number}`);

export class Cell extends Service {
  static readonly messages: Messages<Cell> = { add: true, allow: true, begin: true, wander: true, sample: true };
  count = 0;

  add(amount: number): number {
    turns++;
    return (this.count += amount);
  }

  /** Whether messages go on in this process. */
  allow(given: boolean): void {
    isAllowed = given;
  }

  begin(step: number, keys: number): void {
    for (let at = 0; at < keys; at++) cell(at).wander(at, step, keys);
  }

  /** A message that goes on from key number `at` to the one `step` further. */
  wander(at: number, step: number, keys: number): void {
    this.add(1);
    const next = (at + step) % keys;
    if (isAllowed) cell(next).wander(next, step, keys);
  }

  sample(): PartSample {
    const { user, system } = process.cpuUsage();
    return { turns, cpuMs: (user + system) / 1000, syncs: syncs.count };
  }
}

export default app({ version: 1 }).keyed(() => new Cell());
