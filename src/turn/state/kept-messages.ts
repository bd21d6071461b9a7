/**
 * The encoded arguments that a reply keeps while its message may have to be sent again (work/resending.ts).
 *
 * They are a text with a character for each byte, because a typed array in the heap makes a message 30 % slower
 * (bench/programs/kept-messages.ts). Once the reply is awaited, they are the `value` of its pending promise. So they
 * stay through all tries, and go when anything settles that promise.
 */
import { pending } from "../../async/durable-promise.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { ReplyState } from "./node-state.ts";

export function keptMessage({ promise, sent }: ReplyState): string | undefined {
  if (promise === undefined) return sent;
  return promise.state === pending ? (promise.value as string | undefined) : undefined;
}

export function keepMessage(reply: ReplyState, args: string | undefined): void {
  const { promise } = reply;
  if (promise === undefined) touch(reply).sent = args;
  else if (promise.state === pending) touch(promise).value = args;
}

/** Returns what the reply has kept. */
export function forgetMessage(reply: ReplyState): string | undefined {
  const args = keptMessage(reply);
  if (args !== undefined) keepMessage(reply, undefined);
  return args;
}
