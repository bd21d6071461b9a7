/**
 * Copies of sleeping keys, on which messages that only read run without waking the key. A copy is in no table, and the log knows nothing
 * of it. The latest copies are kept, because a page asks the same question again and again.
 */
import { whileReading } from "../../heap/changes/barrier.ts";
import { type StoredGroup, watchGroup } from "../../heap/loading/group-reader.ts";
import type { KeyCopy } from "../running/entered-keys.ts";
import type { Sleeper } from "../sorted/sleeper-format.ts";
import type { Sleepers } from "../sorted/sleepers.ts";
import type { NodeState } from "../state/node-state.ts";
import { noteKeyed } from "../state/service-table.ts";
import type { WakingPorts } from "./waking.ts";
import { completeKey, upgradeCopy } from "./woken-upgrade.ts";
import { awaitsUpgrade } from "../sorted/code-tags.ts";

/** The limit for the images of the kept copies. Their objects take a few times as much. */
const maxImageBytes = 2 * 1024 * 1024;

/** Undefined if the key has to wake, because an upgrade has to run code for it. */
export function makeReadCopy(state: NodeState, ports: WakingPorts, sleeper: Sleeper): KeyCopy | undefined {
  if (awaitsUpgrade(state, sleeper)) return undefined;
  const group = ports.sleepers.load(sleeper, { decodes: true });
  const upgraded = upgradeCopy(state, ports, sleeper, group);
  return upgraded && completeCopy(sleeper, upgraded);
}

/** Also copies a key that an upgrade has yet to wake. It has its new fields, but `upgraded` has not run. */
export function copyBeforeUpgrade(sleepers: Sleepers, sleeper: Sleeper): KeyCopy {
  const group = sleepers.load(sleeper, { decodes: true });
  const outdated = sleepers.findOutdated(sleeper, group);
  // An initialiser must not start work for a copy.
  if (outdated !== undefined) whileReading("a copy of a sleeping key", () => outdated.bringUpToDate());
  return completeCopy(sleeper, group);
}

function completeCopy(sleeper: Sleeper, group: StoredGroup): KeyCopy {
  const { name } = sleeper;
  const service = group.roots[0]!;
  noteKeyed(service, name);
  completeKey(name, group);
  watchGroup(group);
  return { name, service, sleeper, group };
}

export class ReadCopies {
  /** The least recently used first. */
  readonly #copies = new Map<string, KeyCopy>();
  #imageBytes = 0;
  #shiftCount = 0;

  clear(): void {
    this.#copies.clear();
    this.#imageBytes = 0;
  }

  /** The timers of a copy follow only the changes of the clock that came before it was loaded. `count`: how many there have been. */
  followShifts(count: number): void {
    if (count !== this.#shiftCount) this.clear();
    this.#shiftCount = count;
  }

  /** Removes and returns a copy. */
  take(name: string): KeyCopy | undefined {
    const copy = this.#copies.get(name);
    if (copy === undefined) return undefined;
    this.#copies.delete(name);
    this.#imageBytes -= copy.sleeper.image.length;
    return copy;
  }

  /** The latest copy is kept however large it is. */
  keep(copy: KeyCopy): void {
    this.#imageBytes += copy.sleeper.image.length;
    for (const name of this.#copies.keys()) {
      if (this.#imageBytes <= maxImageBytes) break;
      this.take(name);
    }
    this.#copies.set(copy.name, copy);
  }
}
