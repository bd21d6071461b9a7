/**
 * Upgrades the sleeping keys that are due, in the background, one kind after the other. The start says by their tags which keys those are
 * (executor/start/sleeper-plan.ts). A kind whose lists are being rebuilt or compared is left to that pass (list-pass.ts), which upgrades too.
 */
import { upkeepService } from "../../base/service-key.ts";
import type { KeyRange } from "../../base/sorted-files.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { spacesOf } from "../../turn/sorted/all-key-names.ts";
import { awaitsUpgrade, countDueKeys, parseCodeTag } from "../../turn/sorted/code-tags.ts";
import { sleeperKey, sleeperRange, sleeperTag } from "../../turn/sorted/sleeper-format.ts";
import type { UpgradePass } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { KeyBatch, type PassIndexes } from "./key-batch.ts";
import type { ListPass } from "./list-pass.ts";
import { notePace } from "./pass-progress.ts";
import { noteFailedUpgrade } from "./sleeper-upgrades.ts";
import { requireRestorable } from "../sleep/waking.ts";

/** Does one turn's share of the work. `listPass` is undefined if that pass cannot be relied on. */
export function continueUpgrade(turn: ActiveTurn, indexes: PassIndexes, listPass: ListPass | undefined): void {
  const { state } = turn;
  const { kinds, sleepers } = indexes.lists.stored;
  const pass = state.sleep?.pass;
  if (pass === undefined || pass.after === null) return;
  notePace(pass, pass.woken, turn.now);
  const range = nextRange(state, pass.after, pass.tags);
  if (range === undefined) return finish(turn, pass);
  // Nobody waits for these upgrades, because a key is also upgraded when it is used.
  if (listPass?.hasWaitingTurns === true) return;
  const kind = [...kinds.all.values()].find((each) => spacesOf(each).includes(range.space));
  if (kind !== undefined && listPass?.covers(state, kind) === true) {
    // Urgent work has a message of its own. A comparison is driven from here, so that it keeps the order of the kinds.
    if (!listPass.isUrgent(state)) listPass.stepInOrder(turn, kind);
    return;
  }
  const batch = new KeyBatch(turn, indexes);
  turn.ports.watch?.begins(upkeepService, "upgrade");
  let last = range.below;
  for (const sleeper of sleepers.all(range, (error) => noteFailedUpgrade(turn, error))) {
    if (!awaitsUpgrade(state, sleeper)) batch.skip(sleeper);
    else if (!batch.delegates(sleeper)) batch.add(sleeper);
    if (!batch.isFull) continue;
    last = sleeperKey(sleeper.name);
    break;
  }
  batch.finish();
  touch(pass).after = last;
}

/** Upgrades a key in a turn of its own. Does nothing if the key has woken or has been erased meanwhile. */
export function upgradeKey(turn: ActiveTurn, indexes: PassIndexes, name: string): void {
  const { state } = turn;
  const { upgrades, lists } = indexes;
  if (state.sleep?.pass === undefined || upgrades.hasFailed(name)) return;
  const sleeper = lists.stored.sleepers.find(name);
  if (sleeper === undefined || !awaitsUpgrade(state, sleeper)) return;
  const batch = new KeyBatch(turn, indexes);
  if (!upgrades.fitsCopy(state, sleeper)) return upgrades.wake(turn, name);
  turn.ports.watch?.begins(name, "waking");
  // The batch would pass over damage, and this message would then come again and again.
  requireRestorable(state, lists.stored.sleepers, sleeper);
  batch.add(sleeper);
  batch.finish();
}

/**
 * The rest of the first space behind `after` that may have due keys; undefined at the end. Owners come before the keys below them, as
 * they do at a start, because their `upgraded` may erase those.
 */
function nextRange(
  { sleep, kinds }: NodeState,
  after: string,
  tags: readonly string[],
): (KeyRange & { readonly space: string }) | undefined {
  const due = tags.filter((tag) => sleep!.counts.has(tag)).map((tag) => parseCodeTag(tag)!);
  const mayBeDue = (space: string): boolean =>
    sleep!.counts.has(sleeperTag.space(space)) &&
    due.some((tag) => tag.kind !== "shape" || tag.space === undefined || tag.space === space);
  const isBelow = (kind: string): number => Number(kinds!.get(kind)!.path.split("/").length > 2);
  const spaces = ["", ...[...(kinds?.keys() ?? [])].sort().sort((a, b) => isBelow(a) - isBelow(b))];
  const ranges = spaces.map((space) => ({ ...sleeperRange(space), space }));
  const at = ranges.findIndex(({ from, below }) => from <= after && after <= below);
  if (at >= 0 && after < ranges[at]!.below && mayBeDue(spaces[at]!)) return { ...ranges[at]!, from: `${after}\0` };
  return ranges.find((_, index) => index > at && mayBeDue(spaces[index]!));
}

function finish({ state, outputs }: ActiveTurn, pass: UpgradePass): void {
  const left = countDueKeys(state);
  if (left === 0) {
    delete touch(state.sleep!).pass;
    outputs.note("info", "all sleeping keys are upgraded");
    return;
  }
  touch(pass).after = null;
  const count = Math.min(left, pass.failed || left);
  outputs.note(
    "error",
    `${count === 1 ? "1 sleeping key" : `${count} sleeping keys`} could not be upgraded. The next start tries again`,
    { remedy: "`maceken upgrade --dry-run` names the keys and their errors." },
  );
}
