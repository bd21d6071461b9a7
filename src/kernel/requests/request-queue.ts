/**
 * The order of the requests from outside that wait for their turns. Owners take turns (round robin), and the requests to one owner keep
 * the order of their arrival here (postponed-requests.ts may change it).
 */
import { assert } from "../../base/assert.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { Linked } from "../../base/collections/linked-list.ts";
import { Rotation } from "../../base/collections/rotation.ts";
import type { ExternalRequest } from "../contract/kernel-input.ts";
import type { ChooseOwner } from "../contract/kernel-observer.ts";

/** An owner is slow if its last request has taken longer than this. */
const slowMs = 5;

interface Entry {
  readonly request: ExternalRequest;
  next: Entry | undefined;
}

interface AskedOwner extends Linked<AskedOwner> {
  readonly name: string;
  first: Entry | undefined;
  last: Entry | undefined;
  length: number;
  isSlow: boolean;
}

export type RequestApp = Pick<AppDefinition, "ownerOf">;

export class RequestQueue {
  length = 0;
  readonly #app: RequestApp;
  readonly #owners = new Rotation<AskedOwner>();
  /** The first owner, if it has had its turn. It leaves the front only at the next choice, so that requests which arrive until then go first. */
  #served: AskedOwner | undefined;

  constructor(app: RequestApp) {
    this.#app = app;
  }

  push(request: ExternalRequest): void {
    const name = this.#app.ownerOf(request.service);
    const owner = this.#owners.get(name) ?? this.#addOwner(name);
    const entry: Entry = { request, next: undefined };
    if (owner.last === undefined) owner.first = entry;
    else owner.last.next = entry;
    owner.last = entry;
    owner.length++;
    this.length++;
  }

  #addOwner(name: string): AskedOwner {
    const owner: AskedOwner = {
      name,
      first: undefined,
      last: undefined,
      length: 0,
      isSlow: false,
      previous: undefined,
      next: undefined,
    };
    this.#owners.add(owner);
    this.#owners.enqueue(owner);
    return owner;
  }

  /** How many requests wait for the same owner as this one. */
  countFor(request: ExternalRequest): number {
    return this.#owners.get(this.#app.ownerOf(request.service))?.length ?? 0;
  }

  /** The request that runs next. It stays the same until `shift` or `passTurns`. */
  peek(): ExternalRequest | undefined {
    if (this.length === 0) return undefined;
    this.#rotate();
    const entry = this.#owners.first?.first;
    assert(entry !== undefined, "each owner in line has a request");
    return entry.request;
  }

  shift(): ExternalRequest | undefined {
    const request = this.peek();
    if (request === undefined) return undefined;
    const owner = this.#owners.first!;
    owner.first = owner.first!.next;
    if (owner.first === undefined) owner.last = undefined;
    owner.length--;
    this.length--;
    this.#served = owner;
    // An idle queue remembers an owner only because it is slow.
    if (this.length === 0 && !owner.isSlow) this.#rotate();
    return request;
  }

  #rotate(): void {
    const served = this.#served;
    if (served === undefined) return;
    this.#served = undefined;
    if (served.length === 0) this.#owners.delete(served);
    else if (served.next !== undefined) this.#owners.enqueue(served);
  }

  /** Call it after the turn of the request that `peek` has returned. */
  noteDuration(turnMs: number): void {
    const owner = this.#served;
    if (owner !== undefined) owner.isSlow = turnMs > slowMs;
  }

  /** Whether the next request is for a slow owner. */
  get isNextSlow(): boolean {
    return this.length > 0 && (this.#served?.next ?? this.#owners.first!).isSlow;
  }

  passTurns(choose: ChooseOwner): void {
    this.#rotate();
    this.#owners.passTurns(choose);
  }

  /** The requests in about the order in which they will run. */
  *[Symbol.iterator](): Iterator<ExternalRequest> {
    const later: Entry[] = [];
    for (const { first } of this.#owners.ready) {
      if (first === undefined) continue;
      yield first.request;
      if (first.next !== undefined) later.push(first.next);
    }
    // The loop also visits the entries that it appends.
    for (const { request, next } of later) {
      yield request;
      if (next !== undefined) later.push(next);
    }
  }
}
