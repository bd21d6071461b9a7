/**
 * What one node knows about a group: its place in the group's tree, the members on this node, and the messages that it
 * has had. Sends nothing; scribe.ts does that.
 *
 * A message is identified by its sender and that sender's number. The numbers of a sender rise, and every route to a
 * node keeps their order. So a message whose number is not above the last one has been here already. The last messages
 * are kept for nodes that come from elsewhere in the tree, where these messages may not have arrived yet.
 */
import type { Ref, Timer } from "maceken";
import { keyOf, type Key } from "../overlay/key.ts";
import type { Place } from "../overlay/overlay.ts";
import type { ScribeApi } from "./scribe.ts";
import { TreePlace } from "./tree.ts";

/**
 * A service that takes part in groups. The method is an upcall: part of the turn in which the message has arrived.
 * @example
 * class Alarm extends Service implements GroupMember {
 *   readonly warnings: string[] = [];
 *   readonly scribe: Scribe;
 *   constructor(scribe: Scribe) {
 *     super();
 *     this.scribe = scribe;
 *   }
 *   born() {
 *     this.scribe.join("warnings", this);
 *   }
 *   onMulticast(_group: string, message: unknown) {
 *     this.warnings.push(String(message));
 *   }
 * }
 */
export interface GroupMember {
  /** A message to the group has arrived. */
  onMulticast(group: string, message: unknown, from: Place): void;
}

/** A message to a group, as it goes from node to node. */
export interface GroupMessage {
  readonly from: Place;
  readonly number: number;
  readonly message: unknown;
}

/** The messages that a node has had. A new child gets this, and goes on from there. */
export interface History {
  readonly seen: ReadonlyMap<Key, number>;
  readonly recent: readonly GroupMessage[];
}

export class Group implements History {
  readonly name: string;
  readonly key: Key;
  readonly place = new TreePlace();
  readonly members = new Set<GroupMember>();
  /** A service reads the tree, whether this node is in it or not. */
  isWatched = false;
  /** The nodes above this one, from the root down, as far as this node knows. */
  above: readonly Ref<ScribeApi>[] = [];
  /** The next search, while there is no parent. */
  nextTry: Timer | null = null;
  /** At the root: the next check whether the group still needs it. */
  nextReview: Timer | null = null;
  idleReviews = 0;
  seen = new Map<Key, number>();
  recent: GroupMessage[] = [];
  /** This node has been in the tree, and has had the messages that came through it since. */
  hasBegun = false;

  constructor(name: string) {
    this.name = name;
    this.key = keyOf(name);
  }

  /** A member on this node, or a node below it, needs the messages. */
  get isNeeded(): boolean {
    return this.members.size > 0 || this.place.children.length > 0;
  }

  /** Returns the messages that have not been here before, to be passed on. */
  take(messages: readonly GroupMessage[], kept: number): readonly GroupMessage[] {
    const fresh = messages.filter(({ from, number }) => {
      if (number <= (this.seen.get(from.key) ?? 0)) return false;
      this.seen.set(from.key, number);
      return true;
    });
    this.recent.push(...fresh);
    if (this.recent.length > kept) this.recent.splice(0, this.recent.length - kept);
    return fresh;
  }

  /**
   * Takes over the history of a new parent. A node that is new itself begins where the parent is; any other takes the
   * messages that it has missed, and returns them.
   */
  goOnFrom({ seen, recent }: History, kept: number): readonly GroupMessage[] {
    if (this.hasBegun) return this.take(recent, kept);
    this.hasBegun = true;
    this.seen = new Map(seen);
    this.recent = [...recent];
    return [];
  }

  /** Called when this node has left the tree. */
  forget() {
    this.seen = new Map();
    this.recent = [];
    this.above = [];
    this.hasBegun = false;
  }
}
