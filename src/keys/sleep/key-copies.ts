/** Decodes copies of sleepers, on which code of the program can run. A copy is in no table, and the log knows nothing of it. */
import { whileReading } from "../../heap/changes/barrier.ts";
import { type StoredSubgraph, watchSubgraph } from "../../heap/loading/subgraph-reader.ts";
import type { KeyCopy } from "../../turn/current/entered-keys.ts";
import type { Sleeper } from "../../turn/sorted/sleeper-format.ts";
import type { Sleepers } from "../../turn/sorted/sleepers.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { noteKeyed } from "../../turn/state/service-table.ts";
import type { WakingPorts } from "./waking.ts";
import { completeKey, needsCode } from "./woken-upgrade.ts";
import { awaitsUpgrade } from "../../turn/sorted/code-tags.ts";

/** Undefined if the key has to wake, because an upgrade has to run code for it. */
export function makeCopy(state: NodeState, ports: WakingPorts, sleeper: Sleeper): KeyCopy | undefined {
  if (awaitsUpgrade(state, sleeper)) return undefined;
  const subgraph = ports.sleepers.load(sleeper, { decodes: true });
  const outdated = ports.sleepers.findOutdated(sleeper, subgraph);
  if (needsCode(state, sleeper, subgraph, outdated)) return undefined;
  outdated?.bringUpToDate();
  return completeCopy(sleeper, outdated ? ports.sleepers.subgraphs.withGiven(subgraph, outdated) : subgraph);
}

/** Also copies a key that an upgrade has yet to wake. It has its new fields, but `upgraded` has not run. */
export function copyBeforeUpgrade(sleepers: Sleepers, sleeper: Sleeper): KeyCopy {
  const subgraph = sleepers.load(sleeper, { decodes: true });
  const outdated = sleepers.findOutdated(sleeper, subgraph);
  // An initialiser must not start work for a copy.
  if (outdated !== undefined) whileReading("a copy of a sleeping key", () => outdated.bringUpToDate());
  return completeCopy(sleeper, subgraph);
}

function completeCopy(sleeper: Sleeper, subgraph: StoredSubgraph): KeyCopy {
  const { name } = sleeper;
  const service = subgraph.roots[0]!;
  noteKeyed(service, name);
  completeKey(name, subgraph);
  watchSubgraph(subgraph);
  return { name, service, sleeper, subgraph };
}
