/**
 * What a turn does when its key is asleep. A message that only reads runs on a copy. For any other input the turn is undone, the kernel
 * wakes the key in a turn of its own, and the input runs again. So no handler ever sees a key that is not awake like any other.
 */
import type { Heap } from "../../heap/heap.ts";
import { idOf } from "../../heap/objects/mark.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService } from "../../service/service-class.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { entryOf } from "../running/dispatch.ts";
import { waitUntilReady } from "../running/postponing.ts";
import type { ReplyState, RequestMessage } from "../state/node-state.ts";
import { makeReadCopy, ReadCopies, type CopyForReading } from "./read-copies.ts";
import { wakeKey, type WakingPorts, type WakingWatch } from "./waking.ts";

export class SleepingKeys {
  readonly #ports: WakingPorts;
  #copies = new ReadCopies();
  /** The copy on which the running turn reads. */
  copy: CopyForReading | undefined;
  /** The keys that the running turn has woken, with their replies. */
  woken: { readonly name: string; readonly replies: readonly ReplyState[] }[] | undefined;

  constructor(ports: WakingPorts) {
    this.#ports = ports;
  }

  /**
   * For a request to a key that is not in the heap. Returns a copy if the request only reads, and undefined if there is no such key.
   * `type`: the key's class, if that is known.
   */
  open(
    turn: ActiveTurn,
    { service: name, method }: RequestMessage,
    type: ServiceClass | undefined,
  ): object | undefined {
    const onlyReads = (known: ServiceClass): boolean => entryOf(known, method)?.readOnly === true;
    const mayRead = type === undefined || onlyReads(type);
    this.copy = mayRead ? this.#copies.take(name) : undefined;
    if (this.copy === undefined) {
      const sleeper = this.#ports.sleepers.find(name, turn);
      if (sleeper === undefined) return undefined;
      if (mayRead) this.copy = makeReadCopy(turn.state, this.#ports, sleeper);
    }
    if (this.copy !== undefined && onlyReads(classOfService(this.copy.service))) return this.copy.service;
    throw waitUntilReady(turn, { kind: "key", name });
  }

  /** Has the turn run again with its key awake, if it runs on a copy. */
  requireNoCopy(turn: ActiveTurn): void {
    if (this.copy !== undefined) throw waitUntilReady(turn, { kind: "key", name: this.copy.name });
  }

  /** At the end of a turn on a copy. Its `restarted()` may have done something, or its request may have to wait. */
  requireOnlyRead(turn: ActiveTurn): void {
    const { outputs } = turn;
    const hasStartedWork =
      turn.keys!.hasRemovals || turn.sends.length + turn.effects.length + outputs.timers.length > 0;
    if (hasStartedWork || turn.givenOutcome === undefined || hasTouchedCopy(this.#ports.heap)) this.requireNoCopy(turn);
  }

  /** Does nothing if the key is not asleep. The key's code must not run in this turn, because the barrier ignores new objects. */
  wake(turn: ActiveTurn, name: string): void {
    const sleeper = this.#ports.sleepers.find(name);
    if (sleeper === undefined) return;
    turn.ports.watch?.begins(name, "waking");
    this.#copies.take(name);
    this.woken ??= [];
    this.woken.push({ name, replies: wakeKey(turn, this.#ports, sleeper) });
  }

  /** Lets `watch` see the keys that wake until the turn ends. */
  watchWaking(watch: WakingWatch): void {
    this.#ports.trial = watch;
  }

  /** Whether the running turn only tries a waking, and will be undone. */
  get isTrial(): boolean {
    return this.#ports.trial !== undefined;
  }

  /** Call it when an erasure begins. No copy is made of a key while it is being erased. */
  forgetCopies(): void {
    this.#copies = new ReadCopies();
  }

  /** `keepsCopy`: the turn's copy is unchanged, and nothing but this process's turns can make it outdated. */
  endTurn(keepsCopy: boolean): void {
    if (this.copy !== undefined && keepsCopy) this.#copies.keep(this.copy);
    this.copy = undefined;
    this.woken = undefined;
    this.#ports.trial = undefined;
  }
}

function hasTouchedCopy({ dirty }: Heap): boolean {
  for (let i = 0; i < dirty.count; i++) if (idOf(dirty.objects[i]!) === 0) return true;
  return false;
}
