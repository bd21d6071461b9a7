/** Counts and logs the messages that do not fit this app, so that its team notices a mismatch too. Nothing here is stored. */
import type { MaceKenError } from "../../base/error.ts";
import type { RequestMessage } from "../../turn/state/node-state.ts";
import type { KernelContext } from "../context/kernel-context.ts";
import type { Note } from "../contract/kernel-effect.ts";

const noteIntervalMs = 60_000;
/** A refusal is shown for this long, which is twice the longest pause of a held call. */
const keepMs = 600_000;
/** Senders choose the names of their messages, so the tables and texts are limited. */
const maxEntries = 100;
const maxTextLength = 1_000;

/** The refusals of one method with one code, for one peer. `service` and `reason` are those of the last one. */
export interface RefusalTally {
  readonly peer: string;
  readonly service: string;
  readonly method: string;
  readonly code: string;
  readonly reason: string;
  readonly count: number;
  readonly since: number;
  readonly lastAt: number;
}

export class RefusalCounts {
  readonly #ports: KernelContext;
  readonly #refusals = new Map<string, RefusalTally>();
  readonly #notedAt = new Map<string, number>();

  constructor(ports: KernelContext) {
    this.#ports = ports;
  }

  recent(now: number): RefusalTally[] {
    return [...this.#refusals.values()].filter(({ lastAt }) => now - lastAt < keepMs);
  }

  refused(peer: string, request: RequestMessage, { code, message }: MaceKenError): void {
    const { clock, counters } = this.#ports;
    const { now } = clock;
    counters.refusedMessages++;
    const service = request.service.slice(0, maxTextLength);
    const method = request.method.slice(0, maxTextLength);
    const reason = message.slice(0, maxTextLength);
    const key = `${peer} ${code} ${method}`;
    const known = this.#refusals.get(key);
    const { count, since } = known !== undefined && now - known.lastAt < keepMs ? known : { count: 0, since: now };
    setNewest(this.#refusals, key, { peer, service, method, code, reason, count: count + 1, since, lastAt: now });
    this.#note(`${peer} ${code}`, { level: "warn", code, message: `a message from ${peer} was refused: ${reason}` });
  }

  /** A refused one-way message has found no room among the dead letters. */
  dropped({ sender }: RequestMessage, { message }: MaceKenError): void {
    this.#ports.counters.droppedMessages++;
    const from = sender.kind === "node" ? sender.name : "this node";
    this.#note(`${from} dropped`, {
      level: "warn",
      code: "MK_DEAD_LETTERS_FULL",
      message: `a refused message of ${from} was dropped, because too many are kept already: ${message.slice(0, maxTextLength)}`,
      fields: { remedy: "Deploy versions that fit, and then retry or drop the dead letters." },
    });
  }

  #note(topic: string, note: Note): void {
    const { now } = this.#ports.clock;
    if (now - (this.#notedAt.get(topic) ?? -Infinity) < noteIntervalMs) return;
    setNewest(this.#notedAt, topic, now);
    this.#ports.note(note);
  }
}

function setNewest<T>(table: Map<string, T>, key: string, value: T): void {
  table.delete(key);
  table.set(key, value);
  if (table.size > maxEntries) table.delete(table.keys().next().value!);
}
