/**
 * Round robin among the owners that have work, for requests, live queries, messages, timers and effects. An owner is *ready* while it is
 * in line for a turn, and *held* while it waits for `release`. Otherwise it is only known by its name, and
 * its queue decides when it is ready again.
 */
import { type Linked, LinkedList } from "./linked-list.ts";
import { LinkedMap } from "./linked-map.ts";

const maxCandidates = 32;

export class Rotation<Owner extends Linked<Owner> & { readonly name: string }> {
  readonly #owners = new LinkedMap<string, Owner>();
  readonly #ready = new LinkedList<Owner>();
  readonly #held = new Set<Owner>();

  /** The number of all owners, whether they are ready or not. */
  get size(): number {
    return this.#owners.size;
  }

  /** In the order in which they were added. */
  get all(): Iterable<Owner> {
    return this.#owners.values();
  }

  /** In the order of their turns. */
  get ready(): Iterable<Owner> {
    return this.#ready;
  }

  /** The owner whose turn it is. */
  get first(): Owner | undefined {
    return this.#ready.first;
  }

  get(name: string): Owner | undefined {
    return this.#owners.get(name);
  }

  isReady(owner: Owner): boolean {
    return this.#ready.has(owner);
  }

  /** The new owner is not ready yet. */
  add(owner: Owner): void {
    this.#owners.set(owner.name, owner);
  }

  /** Puts the owner at the end of the line. It must not be held. */
  enqueue(owner: Owner): void {
    this.dequeue(owner);
    this.#ready.push(owner);
  }

  dequeue(owner: Owner): void {
    if (this.isReady(owner)) this.#ready.remove(owner);
  }

  /** Forgets the owner. It must not be held. */
  delete(owner: Owner): void {
    this.dequeue(owner);
    this.#owners.delete(owner.name);
  }

  hold(owner: Owner): void {
    this.dequeue(owner);
    this.#held.add(owner);
  }

  release(): void {
    for (const owner of this.#held) this.enqueue(owner);
    this.#held.clear();
  }

  /** Does nothing unless the owner is held. */
  releaseOne(owner: Owner): void {
    if (this.#held.size > 0 && this.#held.delete(owner)) this.enqueue(owner);
  }

  /** Lets the simulator try the orders that round robin allows: moves the owners before the chosen one to the end of the line. */
  passTurns(choose: (names: readonly string[]) => number): void {
    if (this.#ready.first === this.#ready.last) return;
    const names: string[] = [];
    for (let owner = this.first; owner !== undefined && names.length < maxCandidates; owner = owner.next)
      names.push(owner.name);
    const chosen = choose(names);
    for (let passed = 0; passed < chosen; passed++) this.enqueue(this.first!);
  }
}
