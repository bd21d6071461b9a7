/** Warns about keys that cannot sleep because they share an object that cannot stay behind in the heap, which the program has to change. All other reasons pass by themselves. */
import { formatName } from "../../base/service-key.ts";
import { findPaths } from "../../codec/value-path.ts";
import { childrenOfObject } from "../../heap/heap.ts";
import { sharingRemedy, type StuckKeys } from "../../keys/sleep/falling-asleep.ts";
import { spaceOf } from "../../turn/sorted/sleeper-format.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { SleepPorts } from "./sleep-ports.ts";

export class StuckNotes {
  readonly #ports: SleepPorts;
  /** Each kind gets one note in a process. */
  readonly #reported = new Set<string>();

  constructor(ports: SleepPorts) {
    this.#ports = ports;
  }

  report(shared: StuckKeys | undefined): void {
    if (shared === undefined || this.#reported.has(spaceOf(shared.name))) return;
    this.#reported.add(spaceOf(shared.name));
    this.#ports.note({
      level: "warn",
      message: `the key ${formatName(shared.name)} cannot sleep, because it shares ${pathOfShared(this.#ports.state, shared)} with another service`,
      fields: { remedy: sharingRemedy },
    });
  }
}

/** Where the key holds the object, for people. */
export function pathOfShared({ keyed }: NodeState, { name, object }: StuckKeys): string {
  const [found] = findPaths([["this", keyed!.get(name)]], (value) => value === object, childrenOfObject);
  return found?.path ?? "an object of one of its timers or suspended calls";
}
