/**
 * Finds the owners that cause a backlog. Waiting work that cannot move to disk *pins* memory. While little is pinned, everything runs.
 * Above the budget, the owners with more than an equal share are *heavy*: their timers and messages wait (admission.ts), and their requests
 * are refused. Outcomes, reads and operators' commands always run, and so the work that is under way drains.
 *
 * The bytes are counted and not measured, so the kernel stays deterministic. They are counted only when turns have added enough to reach
 * the budget, so a node without a backlog pays nothing.
 */
import { formatName, topOfName } from "../../base/service-key.ts";
import type { EffectState } from "../../turn/state/node-state.ts";
import type { QueueContext } from "./queue-context.ts";

/** While some owner is heavy, the bytes are counted at this interval. */
const recountMs = 250;
/** During a pause, an outcome's turn may add this much and the size of the effect's arguments, because it frees about as much. */
const freedPerOutcomeBytes = 1_024;
/** When a backlog has left the heap, the shortage that it has caused may last this long, until a garbage collection shows the room. */
const measuringLagMs = 5_000;
const noteIntervalMs = 10 * 60_000;

/** What one owner's waiting work takes in the heap. */
export interface PinnedBytes {
  /** The messages that it has sent. Only their own turns free them. */
  messages: number;
  /** Its effects, and its keys that cannot sleep because of their work. */
  work: number;
  /** The share of its effects in `work`. */
  effects: number;
}

export interface OwnerLoadPorts extends QueueContext {
  /** By owner. The owners with very little may be together under the empty name. */
  countPinned(): ReadonlyMap<string, PinnedBytes>;
  /** Called when inputs that were not admitted may be admitted now. */
  recounted(change: OwnerLoadChange): void;
}

export interface OwnerLoadChange {
  readonly isNewInterval: boolean;
  /** Whether `holdsMessagesTo` has become false for some owner. */
  readonly hasRelievedOwner: boolean;
}

interface HeavyOwner {
  /** False if only its own messages make it heavy. Messages to it then do no harm. */
  readonly holdsMessages: boolean;
  readonly hasManyEffects: boolean;
}

export class OwnerLoad {
  /** Whether a backlog of messages takes more memory than other waiting work. */
  isOfMessages = false;
  /** Whether messages take a noticeable share of the budget. */
  hasManyMessages = false;
  readonly #ports: OwnerLoadPorts;
  readonly #budgetBytes: number;
  #heavy = new Map<string, HeavyOwner>();
  /** When an owner was last heavy during a shortage. */
  #heavyUntil = -Infinity;
  #totalBytes = 0;
  /** The next count is due when the kernel's `addedBytes` have reached this, or at the time `dueAt`. */
  #dueAtBytes = 0;
  dueAt = Infinity;
  #intervalEndsAt = 0;
  /** During a pause: what the outcomes of each owner have added to the heap, beyond what they have freed, and of which effects they were. */
  readonly #growth = new Map<string, { bytes: number; readonly effects: Set<string> }>();
  #noNoteBefore = 0;

  constructor(ports: OwnerLoadPorts) {
    this.#ports = ports;
    this.#budgetBytes = Math.min(ports.limits.pinnedBytes, ports.limits.backlogBytes);
  }

  get hasHeavyOwners(): boolean {
    return this.#heavy.size > 0;
  }

  get heavyCount(): number {
    return this.#heavy.size;
  }

  get isAboveOperatorBudget(): boolean {
    return this.#totalBytes >= this.#ports.limits.pinnedBytes;
  }

  /** Why all requests are refused. A shortage that heavy owners have caused refuses only theirs, until the node has to pause. */
  get shortageForAll(): string | undefined {
    const { shortage, isPaused } = this.#ports.memory.verdict;
    if (shortage === undefined || isPaused) return shortage;
    return this.#heavy.size > 0 || this.#ports.now() < this.#heavyUntil + measuringLagMs ? undefined : shortage;
  }

  isHeavy(service: string): boolean {
    return this.#heavy.has(topOfName(service));
  }

  /** Why a request that may write is refused; undefined if it is not. */
  refusalOf(service: string): string | undefined {
    const { shortage } = this.#ports.memory.verdict;
    if (!this.isHeavy(service) || (shortage === undefined && !this.isAboveOperatorBudget)) return undefined;
    const why = `${formatName(topOfName(service))} has more than its share of the waiting work in memory`;
    return shortage === undefined ? why : `${why}, and ${shortage}`;
  }

  /** Whether messages to this service, or to this owner, have to be admitted. */
  holdsMessagesTo(service: string): boolean {
    return this.#heavy.get(topOfName(service))?.holdsMessages === true;
  }

  /** Whether its effects alone make the owner heavy. Unlike a large key, they drain. */
  hasManyEffects(owner: string): boolean {
    return this.#heavy.get(owner)?.hasManyEffects === true;
  }

  /** Call it between turns. */
  advance(): void {
    if (this.#ports.memory.addedBytes >= this.#dueAtBytes || this.#ports.now() >= this.dueAt) this.recount();
  }

  /** Call it also when the memory's verdict has changed, or a sweep has measured the keys. */
  recount(): void {
    const { memory } = this.#ports;
    const pinned = this.#ports.countPinned();
    const hadHeavy = this.hasHeavyOwners;
    const heldBefore = [...this.#heavy.keys()].filter((name) => this.holdsMessagesTo(name));
    let messageBytes = 0;
    let workBytes = 0;
    for (const { messages, work } of pinned.values()) {
      messageBytes += messages;
      workBytes += work;
    }
    const budgetBytes = this.#budgetBytes;
    const totalBytes = messageBytes + workBytes;
    // With less, the cause of a shortage is the program's own data.
    const isTight = totalBytes >= (memory.verdict.shortage === undefined ? budgetBytes : budgetBytes / 4);
    this.#totalBytes = totalBytes;
    this.isOfMessages = isTight && messageBytes > workBytes;
    this.hasManyMessages = messageBytes > budgetBytes / 16;
    this.#heavy = isTight ? this.#findHeavy(pinned, Math.min(totalBytes, budgetBytes) / (pinned.size + 1)) : new Map();
    this.#dueAtBytes = memory.addedBytes + Math.max((budgetBytes - totalBytes) / 2, budgetBytes / 16);
    const isNewInterval = !isTight || this.#ports.now() >= this.#intervalEndsAt;
    if (isNewInterval) this.#intervalEndsAt = this.#ports.now() + recountMs;
    this.dueAt = isTight ? this.#intervalEndsAt : Infinity;
    if (!memory.verdict.isPaused) this.#growth.clear();
    if (hadHeavy && memory.verdict.shortage !== undefined) this.#heavyUntil = this.#ports.now();
    if (this.hasHeavyOwners) this.#noteHeavy();
    const hasRelievedOwner = heldBefore.some((name) => !this.holdsMessagesTo(name));
    if (hadHeavy || this.hasHeavyOwners) this.#ports.recounted({ isNewInterval, hasRelievedOwner });
  }

  #findHeavy(pinned: ReadonlyMap<string, PinnedBytes>, shareBytes: number): Map<string, HeavyOwner> {
    const heavy = new Map<string, HeavyOwner>();
    for (const [name, { messages, work, effects }] of pinned)
      if (name !== "" && messages + work > shareBytes)
        heavy.set(name, {
          holdsMessages: !this.isOfMessages && work > shareBytes,
          hasManyEffects: effects > shareBytes,
        });
    return heavy;
  }

  #noteHeavy(): void {
    const now = this.#ports.now();
    if (now < this.#noNoteBefore) return;
    this.#noNoteBefore = now + noteIntervalMs;
    const [first] = this.#heavy.keys();
    const who = this.#heavy.size === 1 ? formatName(first!) : `${formatName(first!)} and ${this.#heavy.size - 1} more`;
    this.#ports.note({
      level: "warn",
      code: "MK_HELD_BACK",
      message: `waiting work takes ${Math.ceil(this.#totalBytes / 1024 / 1024)} MiB of memory, so new work waits for ${who}`,
      fields: { remedy: "`maceken backlog DIR` shows what the work waits for." },
    });
  }

  // ---- during a pause

  /** If the turns of an owner's outcomes keep growing the heap, the outcomes of the effects that have grown it must wait. */
  mayFinish({ name, service = "" }: EffectState): boolean {
    const growth = this.#growth.get(topOfName(service));
    return growth === undefined || growth.bytes < this.#budgetBytes / 256 || !growth.effects.has(name);
  }

  /** Call it after the turn of an outcome. `addedBytes`: what the turn has added, less the arguments that it has freed. */
  finished({ name, service = "" }: EffectState, addedBytes: number): void {
    const owner = topOfName(service);
    const growth = this.#growth.get(owner) ?? { bytes: 0, effects: new Set() };
    growth.bytes += addedBytes - freedPerOutcomeBytes;
    if (addedBytes > freedPerOutcomeBytes) growth.effects.add(name);
    if (growth.bytes > 0) this.#growth.set(owner, growth);
    else this.#growth.delete(owner);
  }
}
