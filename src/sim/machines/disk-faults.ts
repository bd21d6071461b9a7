/**
 * The faults of one machine's disk, and what a power loss leaves on it. The faults are injected through the hooks of a
 * simulated disk, which is in memory-disk.ts.
 */
import type { DiskOperation } from "../../log/disk/disk.ts";
import { between, type ChoiceSource } from "../time/choices.ts";
import type { Fault } from "./memory-disk.ts";
import type { Kept, UnsyncedOperation } from "./unsynced-operations.ts";
import type { PowerOutcome } from "./power-outcomes.ts";

/** The longest time that a sync takes. A slower disk would be a broken one. */
const maxDelayMs = 5_000;

export class DiskFaults {
  readonly #choices: ChoiceSource;
  readonly #minSyncMs: number;
  readonly #maxSyncMs: number;
  /** By which factor syncs are slower. */
  slowness = 1;
  /** How many of the next operations of each kind fail. */
  failing = { sync: 0, write: 0, read: 0 };
  /** A fault of the disk has occurred, so the node may stop with a disk error. */
  met = false;

  constructor(choices: ChoiceSource, minSyncMs: number, maxSyncMs: number) {
    this.#choices = choices;
    this.#minSyncMs = minSyncMs;
    this.#maxSyncMs = maxSyncMs;
  }

  syncMs(): number {
    return Math.min(maxDelayMs, between(this.#choices, this.#minSyncMs, this.#maxSyncMs, "sync time") * this.slowness);
  }

  /** How long a read takes that does not block. */
  readMs(): number {
    return Math.min(maxDelayMs, between(this.#choices, 0, this.#maxSyncMs, "read time") * this.slowness);
  }

  fault(operation: DiskOperation): Fault {
    const { failing } = this;
    const kind =
      operation === "sync" || operation === "sync-directory"
        ? "sync"
        : operation === "write" || operation === "read"
          ? operation
          : undefined;
    if (kind === undefined || failing[kind] === 0) return null;
    failing[kind]--;
    this.met = true;
    return "EIO";
  }

  heal(): void {
    this.slowness = 1;
    this.failing = { sync: 0, write: 0, read: 0 };
  }
}

/** Decides for each of `count` operations what survives of it. */
export function keepAfterPowerLoss(
  choices: ChoiceSource,
  outcome: PowerOutcome,
  count: number,
): (operation: UnsyncedOperation, index: number) => Kept {
  const at = choices.choose(count + 1, "power loss");
  switch (outcome) {
    case "none":
      return () => false;
    case "all":
      return () => true;
    case "prefix":
      return (_, index) => index < at;
    case "one missing":
      return (_, index) => index !== at;
    case "one kept":
      return (_, index) => index === at;
    case "some":
      return () => choices.choose(2, "power loss") === 1;
    case "torn":
      return (operation) => {
        const way = choices.choose(4, "power loss");
        if (operation.kind !== "write" || way < 2) return way === 0;
        if (way === 2) return { firstBytes: choices.choose(operation.bytes.length + 1, "power loss") };
        const kept = new Map<number, boolean>();
        return { sectors: (sector) => kept.getOrInsertComputed(sector, () => choices.choose(2, "power loss") === 1) };
      };
  }
}
