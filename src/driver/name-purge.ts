/**
 * Decides when the names of properties that nothing uses any more are removed from the log (heap/objects/unused-names.ts). That
 * takes a snapshot, a search through the sleeping keys, and, if there are such names, a second snapshot.
 */
import { NameSearch } from "../kernel/kernel.ts";
import type { DriverLoop } from "./ports.ts";

/** The snapshots that a node takes anyway are followed by a search at most this often. */
const intervalMs = 3_600_000;
const pauseMs = 1;

export interface NamePurgePorts extends DriverLoop {
  /** Takes a snapshot that begins after this call. */
  snapshot(done: () => void): void;
}

export class NamePurge {
  readonly #ports: NamePurgePorts;
  /** The callers of `run`. The first one's purge is under way. */
  readonly #waiting: (() => void)[] = [];
  #dueMs = -Infinity;
  #isSearching = false;

  constructor(ports: NamePurgePorts) {
    this.#ports = ports;
  }

  /** Calls back when the newest snapshot has all turns so far, and no name that was unused at this call; or when that has failed. */
  run(done: () => void): void {
    if (this.#waiting.push(done) === 1) this.#begin();
  }

  #begin(): void {
    const { node, snapshot } = this.#ports;
    const removeNames = (): void => {
      if (node().kernel.view.heap.shapes.unused.blanks.size > 0) snapshot(() => this.#end());
      else this.#end();
    };
    NameSearch.clearMarks(node().kernel);
    snapshot(() => this.#search(removeNames));
  }

  #end(): void {
    const done = this.#waiting.shift()!;
    if (this.#waiting.length > 0) this.#begin();
    done();
  }

  /** Call it after each snapshot. The names that this search finds are left out of the next one. */
  consider(): void {
    if (this.#waiting.length > 0 || this.#isSearching || this.#ports.scheduler.nowMs() < this.#dueMs) return;
    this.#isSearching = true;
    this.#search(() => {
      this.#isSearching = false;
    });
  }

  #search(done: () => void): void {
    const { scheduler, node, hasFailed, orFail } = this.#ports;
    const search = hasFailed() ? undefined : NameSearch.begin(node().kernel);
    if (search === undefined) return done();
    const slice = (): void => {
      let goesOn = false;
      orFail(() => {
        goesOn = search.slice();
      });
      if (goesOn) return scheduler.pause(pauseMs, slice);
      this.#dueMs = scheduler.nowMs() + intervalMs;
      done();
    };
    // The end of a snapshot may be reported within a step.
    scheduler.nextRound(slice);
  }
}
