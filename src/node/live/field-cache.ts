/**
 * Makes the answer of a live query field by field. A large field that equals the one of the last answer is neither serialised nor hashed
 * again, so a token that is appended beside a long history costs about as much as the token.
 */
import type { Outcome } from "../../base/rejection.ts";
import { type AnswerOf, hashOf, type LiveAnswer, liveAnswer } from "./live-answer.ts";
import { LinkedMap } from "../../base/collections/linked-map.ts";
import { isPlainObject } from "../../codec/primitive.ts";

/** A shorter field is serialised sooner than it is compared. */
const minFieldLength = 1_024;
/** An object with more fields is a dictionary, and is serialised at once. */
const maxFields = 64;
/** The limit for the text of all kept fields. Their values take about twice as much. */
const maxKeptLength = 4 * 1024 * 1024;
const bytesPerCharacter = 3;

interface Field {
  readonly value: unknown;
  /** `"name":value`, and what stands for that in the text of which the version is the hash. */
  readonly text: string;
  readonly digest: string;
}

export class FieldCache {
  readonly #answerOf: AnswerOf;
  readonly #hasRoom: (bytes: number) => boolean;
  /** The large fields of the queries that have run last, the oldest first. */
  readonly #kept = new LinkedMap<object, ReadonlyMap<string, Field>>();
  #keptLength = 0;

  constructor(answerOf: AnswerOf, hasRoom: (bytes: number) => boolean) {
    this.#answerOf = answerOf;
    this.#hasRoom = hasRoom;
  }

  /** Returns `before` if that is the same. The version depends only on the outcome, and not on what was kept. */
  answer(query: object, outcome: Outcome<unknown>, before: LiveAnswer | undefined): LiveAnswer {
    const known = this.forget(query);
    const fields = outcome.ok ? this.#fieldsOf(outcome.value, known) : undefined;
    if (fields === undefined) return liveAnswer(this.#answerOf(outcome), before);
    // Most queries never change, and need nothing kept.
    if (before !== undefined) this.#keep(query, new Map([...fields].filter(([, { text }]) => isLarge(text))));
    const all = [...fields.values()];
    const version = hashOf(`200{${all.map(({ digest }) => digest).join()}}`);
    if (version === before?.version) return before;
    return { status: 200, text: `{${all.map(({ text }) => text).join()}}`, version };
  }

  /** Undefined unless the value is a plain object that JSON can hold. */
  #fieldsOf(object: unknown, known: ReadonlyMap<string, Field> | undefined): Map<string, Field> | undefined {
    if (!isPlainObject(object) || Object.keys(object).length > maxFields) return undefined;
    const fields = new Map<string, Field>();
    for (const [name, value] of Object.entries(object)) {
      const earlier = known?.get(name);
      const field = earlier !== undefined && isSame(earlier.value, value) ? earlier : this.#serialise(name, value);
      if (field === undefined) return undefined;
      if (field.text !== "") fields.set(name, field);
    }
    return fields;
  }

  #serialise(name: string, value: unknown): Field | undefined {
    const { status, body } = this.#answerOf({ ok: true, value: { [name]: value } });
    if (status !== 200) return undefined;
    const text = (body as string).slice(1, -1);
    return { value, text, digest: isLarge(text) ? `#${hashOf(text)}` : text };
  }

  #keep(query: object, fields: ReadonlyMap<string, Field>): void {
    if (fields.size === 0) return;
    this.#kept.set(query, fields);
    this.#keptLength += lengthOf(fields);
    const fits = (): boolean =>
      this.#keptLength <= maxKeptLength && this.#hasRoom(bytesPerCharacter * this.#keptLength);
    while (this.#kept.size > 0 && !fits()) this.forget(this.#kept.first!.key);
  }

  forget(query: object): ReadonlyMap<string, Field> | undefined {
    const fields = this.#kept.get(query);
    if (fields !== undefined) this.#keptLength -= lengthOf(fields);
    this.#kept.delete(query);
    return fields;
  }
}

function isLarge(text: string): boolean {
  return text.length >= minFieldLength;
}

function lengthOf(fields: ReadonlyMap<string, Field>): number {
  let length = 0;
  for (const { text } of fields.values()) length += text.length;
  return length;
}

/** True only if both give the same JSON. `known` has been serialised, so it has no cycle, and its depth is limited. */
function isSame(known: unknown, value: unknown): boolean {
  if (typeof known !== "object" || known === null) return Object.is(known, value);
  if (known instanceof Date) return value instanceof Date && known.getTime() === value.getTime();
  if (Array.isArray(known))
    return Array.isArray(value) && known.length === value.length && haveSameFields(known, value);
  return isPlainObject(known) && isPlainObject(value) && haveSameFields(known, value);
}

function haveSameFields(known: object, value: object): boolean {
  const [names, others] = [Object.keys(known), Object.keys(value)];
  const isSameAt = (name: string, at: number): boolean =>
    name === others[at] && isSame(known[name as keyof object], value[name as keyof object]);
  return names.length === others.length && names.every(isSameAt);
}
