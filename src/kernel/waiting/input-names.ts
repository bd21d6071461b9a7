/**
 * Names for inputs and effects, with which a process says what it is running (crash-note.ts). No two inputs of a node have
 * the same name, except for requests that are equal or have the same key. A name is one line.
 */
import { assert } from "../../base/assert.ts";
import type { Attempt } from "../contract/crash-note.ts";
import { digestOfKey, fingerprintOf } from "../requests/client-requests.ts";
import type { NextTurn } from "./turn-queue.ts";

/** Returns undefined for what the system itself does, which never ends the process. */
export function nameOf({ input, channel }: Pick<NextTurn, "input" | "channel">): string | undefined {
  if (input.kind === "system" || input.kind === "unusable") return undefined;
  // Message numbers start again at 1 with each incarnation of a peer.
  if (channel !== undefined)
    return `message ${channel.executed + 1} of ${channel.peer} (${channel.incarnation.slice(0, 8)})`;
  switch (input.kind) {
    case "local":
      return `own message ${input.id}`;
    case "deferred":
      return `deferred message ${input.id}`;
    case "timer":
      return `timer ${input.id}`;
    case "effect":
      return `effect ${input.key}`;
    default: {
      assert(input.kind === "request", "outcomes come from peers");
      const { request } = input;
      // The caller has chosen these names, so they may be long or contain line breaks.
      const what = `request ${request.service}.${request.method}`.slice(0, longestWords).replaceAll("\n", " ");
      const { origin } = request;
      if (origin.kind === "external" && origin.key !== null)
        return `${what}, Idempotency-Key with digest ${digestOfKey(origin.key)}`;
      const print = fingerprintOf(request);
      return `${what}, arguments with digest ${print.slice(print.lastIndexOf(" ") + 1)}`;
    }
  }
}

const longestWords = 200;

/** The effect itself, which runs outside of turns. */
export function runOf({ key, name }: { readonly key: string; readonly name: string }): Attempt {
  return { input: `run of effect ${key}`, handler: `the effect ${name}` };
}
