/**
 * For development and tests: warns when a handler starts one of Node's timers, whose callback would run outside of any turn. The timers
 * themselves work as before.
 */
import { createRequire, syncBuiltinESMExports } from "node:module";
import { currentTurn } from "../../service/turn-context.ts";
import { programFrames } from "../../observe/format/program-frames.ts";
import type { TurnPorts } from "../../turn/contract/turn-ports.ts";

const durableTimers = {
  setTimeout: "this.turn.schedule or this.turn.sleep",
  setInterval: "this.turn.every",
  setImmediate: "this.turn.send",
} as const;

type StartTimer = (...args: unknown[]) => unknown;

let isWatching = false;

/** Wraps the functions for the rest of the process. */
export function watchNativeTimers(): void {
  if (isWatching) return;
  isWatching = true;
  const timers: unknown = createRequire(import.meta.url)("node:timers");
  for (const [name, durable] of Object.entries(durableTimers)) {
    const apply = (native: StartTimer, receiver: unknown, args: unknown[]): unknown => {
      const warn = (currentTurn() as { readonly ports?: TurnPorts } | undefined)?.ports?.warnOfMistake;
      if (warn !== undefined) {
        const caller = { stack: "" };
        Error.captureStackTrace(caller, apply);
        const at = /at .*/.exec(programFrames(caller.stack))?.[0];
        warn(
          `a handler has called ${name}${at === undefined ? "" : ` ${at}`}. Its callback runs outside of any turn, so a restart loses it, and changing a field there ends the process. Use the durable ${durable}`,
        );
      }
      return Reflect.apply(native, receiver, args);
    };
    for (const target of [globalThis, timers] as Record<string, StartTimer>[])
      Reflect.set(target, name, new Proxy(target[name]!, { apply }));
  }
  syncBuiltinESMExports();
}
