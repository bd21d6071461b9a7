/**
 * Copies of sleeping keys, on which messages that only read run without waking the key. A copy is in no table, and the log knows nothing
 * of it. The latest copies are kept, because a page asks the same question again and again.
 */
import { completeGroup, watchGroup } from "../../heap/loading/group-reader.ts";
import type { Sleeper } from "../sorted/sleeper-format.ts";
import type { NodeState } from "../state/node-state.ts";
import { noteKeyed } from "../state/service-table.ts";
import type { WakingPorts } from "./waking.ts";
import { needsUpgrade } from "./woken-upgrade.ts";

/** The limit for the images of the kept copies. Their objects take a few times as much. */
const maxImageBytes = 2 * 1024 * 1024;

export interface ReadCopy {
  readonly name: string;
  readonly service: object;
  readonly imageBytes: number;
}

/** Undefined if the key has to wake, because an upgrade changes it. */
export function makeReadCopy(state: NodeState, ports: WakingPorts, sleeper: Sleeper): ReadCopy | undefined {
  const group = ports.sleepers.load(sleeper, { decodes: true });
  if (needsUpgrade(state, ports, sleeper, group)) return undefined;
  const service = group.roots[0]!;
  noteKeyed(service, sleeper.name);
  completeGroup(group);
  watchGroup(group);
  return { name: sleeper.name, service, imageBytes: sleeper.image.length };
}

export class ReadCopies {
  /** The least recently used first. */
  readonly #copies = new Map<string, ReadCopy>();
  #imageBytes = 0;

  /** Removes and returns a copy. */
  take(name: string): ReadCopy | undefined {
    const copy = this.#copies.get(name);
    if (copy === undefined) return undefined;
    this.#copies.delete(name);
    this.#imageBytes -= copy.imageBytes;
    return copy;
  }

  /** The latest copy is kept however large it is. */
  keep(copy: ReadCopy): void {
    this.#imageBytes += copy.imageBytes;
    for (const name of this.#copies.keys()) {
      if (this.#imageBytes <= maxImageBytes) break;
      this.take(name);
    }
    this.#copies.set(copy.name, copy);
  }
}
