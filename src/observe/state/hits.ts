/** Describes the things that `maceken find` has found, all in one form and of bounded size. */
import { formatNames } from "../format/format-names.ts";
import type { EffectReport } from "./effects.ts";
import type { FoundValue } from "./search-state.ts";
import { type SuspendedCallReport, formatWaits } from "./suspended.ts";
import { rhythmOf, type TimerReport } from "./timers.ts";
import { merged } from "./merged.ts";
import { callTitle } from "../format/phrase.ts";

export type HitKind = "state" | "call" | "reply" | "deferred" | "timer" | "effect" | "message" | "dead" | "turn";

export interface Hit {
  readonly kind: HitKind;
  /** The ID that the command for this kind of hit takes. Absent for values in the state, replies and messages. */
  readonly id?: number;
  /** In place of `id`, for a call of a sleeping key. */
  readonly callId?: string;
  /** In a node with parts: the one in which it was found. */
  readonly part?: number;
  /** A path in the state, or a call with its arguments. */
  readonly what: string;
  /** For a value in the state: the stored name of the service with which the path begins. */
  readonly service?: string;
  /** Lines: its value, what it waits for, why it failed. */
  readonly about: readonly string[];
}

export interface Findings {
  readonly hits: readonly Hit[];
  /** The kinds of which there are more hits than these. */
  readonly more: readonly HitKind[];
  /** What was not searched and why, in whole sentences. */
  readonly gaps: readonly string[];
  /** Absent if the node has no sleeping keys. */
  readonly sleepers?: SleeperSearchProgress;
}

export interface SleeperSearchProgress {
  readonly searched: number;
  readonly total: number;
  /** The next search for the same word goes on where this one has stopped. */
  readonly continues: boolean;
}

export const maxPerKind = 20;
const maxLines = 8;
const maxLineLength = 300;

/** Collects the first hits of each kind. */
export class Hits implements Findings {
  readonly hits: Hit[] = [];
  readonly more: HitKind[] = [];
  readonly gaps: string[] = [];
  declare sleepers?: SleeperSearchProgress;

  add({ what, about, ...rest }: Hit): void {
    if (this.hits.filter(({ kind }) => kind === rest.kind).length >= maxPerKind) this.haveMore(rest.kind);
    else this.hits.push({ ...rest, what: cut(what), about: about.slice(0, maxLines).map(cut) });
  }

  addAll({ hits, more, gaps, sleepers }: Findings): void {
    if (sleepers !== undefined)
      this.sleepers = this.sleepers === undefined ? sleepers : merged([this.sleepers, sleepers]);
    for (const hit of hits) this.add(hit);
    for (const kind of more) this.haveMore(kind);
    this.gaps.push(...gaps);
  }

  haveMore(kind: HitKind): void {
    if (!this.isFull(kind)) this.more.push(kind);
  }

  /** Whether the search for this kind can stop, because further hits would be dropped. */
  isFull(kind: HitKind): boolean {
    return this.more.includes(kind);
  }
}

function cut(text: string): string {
  // The stored name of a key may be many times as long as the key that is printed.
  const max = maxLineLength + Math.max(0, text.length - formatNames(text).length);
  return text.length > max ? `${text.slice(0, max)}…` : text;
}

export function valueHit({ path, service, text, within }: FoundValue): Hit {
  const about = [within === undefined ? text : `${text} in ${within}`];
  return { kind: "state", what: path, ...(service === undefined ? {} : { service }), about };
}

export function callHit(call: SuspendedCallReport<number | string>): Hit {
  const { id, what, service, functions } = call;
  const since = call.waitingSince ?? call.since;
  const frames = functions.map(({ function: title, file, line, locals }) => {
    const values = Object.entries(locals).map(([name, value]) => `${name}=${value}`);
    return [`at ${title}`, ...values, ...(file === "" ? [] : [`(${file}:${line})`])].join(" ");
  });
  const waits = `${formatWaits(call)}${since === null ? "" : `, since ${since}`}`;
  return {
    kind: "call",
    ...(typeof id === "number" ? { id } : { callId: id }),
    what: callTitle(what, service),
    about: [waits, ...frames],
  };
}

export function timerHit(timer: TimerReport): Hit {
  const due = [timer.name, `due ${timer.dueAt}`, rhythmOf(timer)].filter(Boolean).join(", ");
  return { kind: "timer", id: timer.id, what: timer.what, about: [due] };
}

export function effectHit({ id, what, state, paused, tries, nextTry, error }: EffectReport): Hit {
  const facts = [paused ? "paused" : state, tries && `tries: ${tries}`, nextTry && `next try ${nextTry}`];
  return { kind: "effect", id, what, about: [facts.filter(Boolean).join(", "), ...(error ? [error] : [])] };
}

export function letterHit(
  letter: Readonly<{ id: number; at: string; what: string; args?: string; error: string }>,
): Hit {
  const { id, at, what, args, error } = letter;
  return { kind: "dead", id, what: args === undefined ? what : `${what}(${args})`, about: [`${at} ${error}`] };
}
