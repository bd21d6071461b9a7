/** Copies values in the way messages do. The copies share nothing, so no two turns get the same objects. */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { readMessageValue } from "../../codec/message-reader.ts";
import { Reader } from "../../codec/reader.ts";
import { byteOf, outcomeFrom } from "../../codec/outcome-bytes.ts";
import { encodeArguments } from "../../turn/state/payload.ts";

/** Throws MK_VALUE_NOT_SENDABLE. */
export function bytesOf(values: readonly unknown[], what: string): Uint8Array {
  return encodeArguments(values, what);
}

export function valuesOf(bytes: Uint8Array): unknown[] {
  return readMessageValue(new Reader(bytes)) as unknown[];
}

export function copyOfOutcome(outcome: Outcome<unknown>): Outcome<unknown> {
  const [copy] = valuesOf(bytesOf([outcome.ok ? outcome.value : outcome.error], "an outcome"));
  // The stack is kept, because dead letters quote it.
  if (!outcome.ok)
    Object.defineProperty(copy, "stack", { value: outcome.error.stack, writable: true, configurable: true });
  // Messages do not carry the remedy, but callers in the same process get it.
  if (outcome.error instanceof MaceKenError) Object.assign(copy as MaceKenError, { remedy: outcome.error.remedy });
  return outcomeFrom(byteOf(outcome), copy);
}
