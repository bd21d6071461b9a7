/**
 * Tells the live queries of a standby what the turns of the log change (turn/state/live-reads.ts). A record does not say
 * which key its turn was for, so a query subscribes to the objects of its key, and each patch publishes its objects.
 */
import { sleeperKey } from "../turn/sorted/sleeper-format.ts";
import { type LiveRead, type LiveReads, topics } from "../turn/state/live-reads.ts";
import type { NodeState } from "../turn/state/node-state.ts";
import type { LogWatch } from "./kernel-loader.ts";
import { reachableFrom } from "../turn/work/key-of-work.ts";

/** A sleeping key changes only after its entry has been deleted from the sorted files, or with its entry in the write buffer. */
const deletionOf = (entry: string): string => `deleted ${entry}`;

export class StandbyChanges implements LogWatch {
  readonly #reads: LiveReads;
  readonly #state: () => NodeState;
  /** The entries of the sorted files that the present turn has changed, and the list of files before that turn. */
  #entries: string[] = [];
  #files: object | undefined;

  constructor(reads: LiveReads, state: () => NodeState) {
    this.#reads = reads;
    this.#state = state;
  }

  /** Call it after a run, which has subscribed to the name of its service. */
  subscribeToContent(read: LiveRead, name: string): void {
    const state = this.#state();
    const service = state.keyed?.get(name);
    this.#files = state.sorted?.files;
    if (service === undefined) this.#reads.subscribe(read, deletionOf(sleeperKey(name)));
    else for (const object of reachableFrom(state, [service], service)) this.#reads.subscribe(read, object);
  }

  image(object: object): void {
    this.#reads.publish(object);
  }

  entry(collection: object, _kind: unknown, key: unknown): void {
    if (!this.#reads.isActive) return;
    const { keyed, sorted } = this.#state();
    if (collection === keyed) this.#reads.publish(topics.key(key as string));
    else if (collection === sorted?.deleted || collection === sorted?.buffer?.entries)
      this.#entries.push(key as string);
    else this.#reads.publish(collection);
  }

  turn(): void {
    if (!this.#reads.isActive) return;
    this.#publishEntries();
    this.#reads.publish(topics.named);
    for (const root of this.#state().erasing ?? []) this.#reads.publish(topics.below(root));
  }

  /** A turn that lists a file only moves entries. */
  #publishEntries(): void {
    const files = this.#state().sorted?.files;
    if (files === this.#files) for (const entry of this.#entries) this.#reads.publish(deletionOf(entry));
    this.#entries = [];
    this.#files = files;
  }
}
