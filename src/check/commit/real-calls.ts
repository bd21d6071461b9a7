/** Reads from the histories of a data directory some calls that clients have really made, so that a search can use their arguments. */
import { takeFirst } from "../../base/first-items.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { decodeTurn, rowFlag, rowLayouts } from "../../turn/history/history-rows.ts";
import { historiesIn, nameInHistoryKey } from "../../turn/sorted/history-entries.ts";

export type RealCall = Omit<ClientCall, "node">;

/** How many turns of each kind of keys are read. */
const maxTurns = 20_000;
/** How many calls with different arguments are taken for each message. */
const maxCalls = 6;

/** Leaves out direct calls, refused calls, and those whose arguments were cut. */
export function* realCallsIn({ keys, state }: KernelView): Iterable<RealCall> {
  for (const space of state.keyHistories?.keys() ?? []) {
    const taken = new Map<string, Set<string>>();
    for (const [key, bytes] of takeFirst(keys.scanHistories(historiesIn(space)), maxTurns)) {
      const [[head, method, , , , args = []] = [], ...rest] = bytes.length === 0 ? [] : decodeTurn(bytes)[2];
      // A head without flags is that of a whole message which is no direct call.
      if (head !== rowLayouts.message.code || rest.some(([other]) => other === rowLayouts.answer.code + rowFlag.error))
        continue;
      const known = taken.getOrInsertComputed(String(method), () => new Set());
      if (known.size < maxCalls && known.size < known.add(JSON.stringify(args)).size)
        yield { service: nameInHistoryKey(key), method: String(method), args: args as unknown[] };
    }
  }
}
