/**
 * Counts what a node's state keeps beside its services, and what may therefore have a value or the name of an erased key after a purge.
 * The node does not remember what it has erased, so it cannot tell which of these entries do.
 */
import { formatName } from "../base/service-key.ts";
import { isDamage } from "../base/sorted-files.ts";
import type { KernelView } from "../kernel/kernel-view.ts";
import { countIdempotencyKeys } from "../turn/sorted/idempotency-counts.ts";
import { isPauseOfLane, type NodeState } from "../turn/state/node-state.ts";
import { countLetters } from "../turn/sorted/letter-entries.ts";

export type KeptCounts = Readonly<ReturnType<typeof countKept>>;

export interface KeptCopies extends KeptCounts {
  /** No kept answer counts as younger than this node time. */
  readonly lastAnswerAt: number;
  /** How long answers are kept. A stopped node does not know that. */
  readonly keepAnswersMs?: number;
  /** The owners with a pause, and those of them that exist. Each part has all pauses, but only its own keys. */
  readonly pausedOwners: readonly string[];
  readonly existingOwners: readonly string[];
}

export function countKept({ state, channels, keys, ledger, clock }: KernelView) {
  const { inMemory, onDisk } = countIdempotencyKeys(state);
  const { effects, calls, suspended, timers } = keys.totals();
  const arrivals = state.restoredWith?.arrivals.length ?? 0;
  return {
    erasures: state.erasing?.size ?? 0,
    deadLetters: countLetters(state),
    outboxMessages: [...channels.all()].reduce((sum, { outbox }) => sum + outbox.length, 0),
    answerFiles: state.answers?.files.size ?? 0,
    answers: inMemory + onDisk,
    messages: state.local.size + state.deferred.size + arrivals + (state.returned?.size ?? 0),
    effects,
    calls: calls + suspended,
    timers,
    // A hash does not hide a value that can be guessed, such as a phone number.
    throttled: [...(state.throttled ?? [])].filter(([key, until]) => isPauseOfLane(key) && until > clock.now).length,
    histories: Number([...(state.keyHistories?.values() ?? [])].some(({ trimmedAt }) => trimmedAt !== undefined)),
    scans: countScans(state),
    lost: keys.damage.lost().length,
    // The ledger has a request under the name of its key, and other inputs under their numbers.
    crashes: [...ledger.deaths.keys()].filter((input) => input.startsWith("request ")).length,
  };
}

/** A scan in the background stores the name or the group at which it goes on. */
function countScans({ lists, sleep }: NodeState): number {
  const scanned = [...(lists?.values() ?? [])].filter(
    ({ rebuild, comparison, duplicates }) =>
      (rebuild ?? comparison) !== undefined || (duplicates !== undefined && duplicates.isFound !== true),
  );
  return scanned.length + Number(typeof sleep?.pass?.after === "string");
}

/** Call it at the end of a purge. `earlier`: the counts before it wrote its files, which still have the work that has ended since. */
export function keptCopies(kernel: KernelView, earlier: readonly KeptCounts[] = []): KeptCopies {
  const { keys, idempotency, pausedOwners } = kernel.state;
  const counts = { ...countKept(kernel) };
  for (const name of Object.keys(counts) as (keyof KeptCounts)[])
    counts[name] = Math.max(counts[name], ...earlier.map((each) => each[name]));
  let lastAnswerAt = Math.min(idempotency?.periods.at(-1)?.lastAt ?? 0, kernel.clock.now);
  for (const { at } of keys.values()) lastAnswerAt = Math.max(lastAnswerAt, at);
  const owners = [...(pausedOwners?.keys() ?? [])];
  return {
    ...counts,
    lastAnswerAt: lastAnswerAt || kernel.clock.now,
    pausedOwners: owners.map(formatName),
    existingOwners: owners.filter((owner) => exists(kernel, owner)).map(formatName),
  };
}

function exists({ state, keys }: KernelView, owner: string): boolean {
  try {
    return state.services.has(owner) || keys.has(keys.kinds.storedName(owner));
  } catch (error) {
    if (!isDamage(error)) throw error;
    return false;
  }
}
