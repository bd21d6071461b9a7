/**
 * Says what becomes of each suspended function when this version of the program starts on the data: for
 * `maceken upgrade --dry-run`. Reads the state as it was loaded, before the first turn.
 */
import type { CallFrame } from "../../async/call-frame.ts";
import { describeFrame, framesBelow } from "../../async/suspended-calls.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { isOfRetiredModule } from "../../heap/loading/retired-classes.ts";
import type { AppDefinition } from "../../service/app.ts";
import { outdatedHeldFrames } from "../../turn/failures/held-calls.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { fateOf, isSuspended } from "../../turn/failures/outdated-frames.ts";
import { waitingCalls } from "../../turn/state/suspended-call.ts";

export interface SuspendedFate {
  /** `Bank.transfer` */
  readonly function: string;
  /** The await at which it waits, as `static resume` counts. */
  readonly await: number;
  /** `unchanged`, `moved` (to the new text), `retired` (in a retired module), `resumed` (by a method), or lost: `dead-letter` or `refused`. */
  readonly becomes: "unchanged" | "moved" | "retired" | "resumed" | "dead-letter" | "refused";
  /** `FILE:LINE`, or the name of the method; null if it is lost. */
  readonly where: string | null;
  /** Why it cannot go on. */
  readonly why: string | null;
  /** How many calls are at this await. */
  count: number;
}

export function suspendedFates(state: NodeState, app: AppDefinition): readonly SuspendedFate[] {
  const found = new Map<string, SuspendedFate>();
  const held = new Set<object>(outdatedHeldFrames(state));
  const removed = new Set([...state.services].filter(([name]) => !app.has(name)).map(([, service]) => service));
  for (const { promise } of waitingCalls(state))
    for (const frame of framesBelow(promise)) {
      if (!isSuspended(frame)) continue;
      const fate = {
        function: describeFrame(frame).title,
        await: frame.$at,
        ...becomes(frame, removed, held.has(frame) || app.missingMethods !== "refuse"),
      };
      const key = JSON.stringify(fate);
      const known = found.get(key);
      if (known === undefined) found.set(key, { ...fate, count: 1 });
      else known.count++;
    }
  return [...found.values()];
}

function becomes(
  frame: CallFrame,
  removed: ReadonlySet<unknown>,
  mayBeLost: boolean,
): Pick<SuspendedFate, "becomes" | "where" | "why"> {
  const lost = (why: string): ReturnType<typeof becomes> => ({
    becomes: mayBeLost ? "dead-letter" : "refused",
    where: null,
    why,
  });
  if (removed.has(frame.$this)) return lost("the service is removed");
  const record = classOfInstance(frame)!;
  const { file, line } = describeFrame(frame);
  if (file !== "")
    return { becomes: isOfRetiredModule(record) ? "retired" : "unchanged", where: `${file}:${line}`, why: null };
  const fate = fateOf(frame);
  if ("method" in fate) return { becomes: "resumed", where: fate.method, why: null };
  if ("why" in fate) return lost(fate.why);
  return { becomes: "moved", where: `${fate.move.file}:${fate.move.line}`, why: null };
}

/** `Bank.transfer, waiting at its await 1 (3 times): goes on in the new text, bank.ts:12`. */
export function suspendedFateText({
  function: title,
  await: at,
  count,
  becomes: what,
  where,
  why,
}: SuspendedFate): string {
  const ways = {
    unchanged: `goes on in ${where}`,
    moved: `goes on in the new text, ${where}`,
    retired: `goes on in retired code, ${where}`,
    resumed: `goes on in the method ${where}`,
    "dead-letter": `is left as a dead letter: ${why}`,
    refused: `cannot go on: ${why}`,
  };
  return `${title}, waiting at its await ${at}${count === 1 ? "" : ` (${count} times)`}: ${ways[what]}`;
}
