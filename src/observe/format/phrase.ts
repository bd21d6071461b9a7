/**
 * A line of words and values that can be shortened. The long values then share the space that the words leave, so that
 * none of them hides another.
 */
import { visibleLine } from "../../base/visible-text.ts";
import { formatNames } from "./format-names.ts";

/** Part of a phrase that may be cut. */
export interface Long {
  readonly long: string;
}

/** A value is not cut shorter than this, because the rest would be meaningless. */
const minShownLength = 12;

export class Phrase {
  readonly #pieces: readonly (string | Long)[];

  constructor(pieces: readonly (string | Long)[]) {
    this.#pieces = pieces;
  }

  get text(): string {
    return this.#pieces.map((piece) => (typeof piece === "string" ? piece : piece.long)).join("");
  }

  /** Applies `format` to the text of each piece. */
  map(format: (text: string) => string): Phrase {
    return new Phrase(
      this.#pieces.map((piece) => (typeof piece === "string" ? format(piece) : long(format(piece.long)))),
    );
  }

  /** The phrase in at most `width` columns. */
  within(width: number): string {
    const flat = this.#pieces.map((piece) =>
      typeof piece === "string" ? flatText(piece) : { long: flatText(piece.long) },
    );
    let room = width;
    const lengths: number[] = [];
    for (const piece of flat) {
      if (typeof piece === "string") room -= piece.length;
      else lengths.push(piece.long.length);
    }
    // A value that is shorter than its share leaves the rest to the others.
    lengths.sort((a, b) => a - b);
    let share = Infinity;
    lengths.forEach((length, i) => {
      const equal = Math.floor(room / (lengths.length - i));
      if (length <= equal) room -= length;
      else share = Math.min(share, Math.max(equal, minShownLength));
    });
    return cut(flat.map((piece) => (typeof piece === "string" ? piece : cut(piece.long, share))).join(""), width);
  }
}

/** phrase`${path}: ${long(before)} -> ${long(after)}` */
export function phrase(texts: TemplateStringsArray, ...values: (string | number | Long)[]): Phrase {
  const pieces: (string | Long)[] = [texts[0]!];
  values.forEach((value, i) => {
    pieces.push(typeof value === "object" ? value : String(value), texts[i + 1]!);
  });
  return new Phrase(pieces);
}

export function long(text: string): Long {
  return { long: text };
}

function flatText(text: string): string {
  return text.replace(/\s*\n\s*/g, " ");
}

function cut(text: string, width: number): string {
  return text.length > width ? `${text.slice(0, width - 1)}…` : text;
}

const minArgumentsLength = 12;

/**
 * The message of a dead letter: `orders.ship("order-17", { boxes: 3 })`. The arguments are shortened so that the text
 * has at most `width` characters; the name remains whole. `args`: undefined if they are not known.
 */
export function letterText(
  { what, job, args }: { readonly what: string; readonly job?: string; readonly args?: string | undefined },
  width: number,
): string {
  const name = visibleLine(job ?? formatNames(what));
  if (args === undefined) return name;
  return phrase`${name}(${long(visibleLine(formatNames(args)))})`.within(
    Math.max(width, name.length + 2 + minArgumentsLength),
  );
}

export interface JoinProgress {
  /** How many of its operands have not settled. */
  readonly left: number;
  readonly all: number;
}

/** Names a suspended call. `what` is empty if nobody awaits the call, and `service` is then its keyed service, if any. */
export function callTitle(what: string, service: string | undefined): string {
  if (what !== "") return what;
  return service === undefined ? "a call that nobody awaits" : `a call that nobody awaits, in ${service}`;
}

/** What a suspended call waits for: `reply of stock.take`, or `45,238 of 50,000 answers, such as reply of stock.take`. */
export function waitText(waitsFor: readonly string[], join?: JoinProgress): string {
  if (waitsFor.length === 0) return "nothing";
  if (join === undefined) return waitsFor.join(", ");
  return `${join.left.toLocaleString("en")} of ${join.all.toLocaleString("en")} answers, such as ${waitsFor[0]}`;
}

/** Accounts for the timers that a node counts, but does not list. */
export function timersOfCallsText(count: number): string {
  const timers = count === 1 ? "1 timer" : `${count} timers`;
  return `Not listed: ${timers} of sleeps and time limits. Those that no call awaits any more end when they are due.`;
}

export interface RedoneStepText {
  /** Such as `outside charge("visa", 1900)`. */
  readonly before: string;
  readonly after: string;
  readonly mayHaveRun: boolean;
  /** Whether the new step is an effect with the idempotency key of the old one. */
  readonly keepsKey: boolean;
}

export function formatRedoneStep({ before, after, mayHaveRun, keepsKey }: RedoneStepText): string[] {
  const key = after.startsWith("outside ") ? `, with ${keepsKey ? "the same" : "another"} idempotency key` : "";
  return [`old: ${before}, which ${mayHaveRun ? "may have run" : "has not run"}`, `new: ${after}${key}`];
}
