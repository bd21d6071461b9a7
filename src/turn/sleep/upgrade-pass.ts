/**
 * Wakes the sleeping keys that an upgrade has to change, in the background. The start says by their tags which keys are due
 * (turn/start/sleeper-plan.ts). A *step* reads the next headers, and sends one message for each due key among them, followed by the next
 * step (upkeep.ts). So each key has a turn of its own, and one that throws or ends the process stops no other.
 */
import { MaceKenError, stackOf } from "../../base/error.ts";
import { upkeepService } from "../../base/service-key.ts";
import type { KeyRange } from "../../base/sorted-files.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { waitForDisk } from "../running/needs.ts";
import { awaitsUpgrade, countDueKeys, parseCodeTag } from "../sorted/code-tags.ts";
import { sleeperKey, sleeperRange, sleeperTag } from "../sorted/sleeper-format.ts";
import type { Sleepers } from "../sorted/sleepers.ts";
import type { UpgradePass } from "../state/key-tables.ts";
import type { NodeState } from "../state/node-state.ts";
import { describeFailure } from "./woken-upgrade.ts";

/** A step ends at any of these limits. Other messages of the node to itself wait behind its due keys. */
const maxStep = { dueKeys: 25, keys: 1_000, bytes: 2 * 1024 * 1024 } as const;
/** The first failures of a pass get a note each. */
const maxNotedFailures = 10;
const maxFailedNames = 1_000;
const keysBetweenNotes = 100_000;

export class UpgradePassRunner {
  readonly #sleepers: Sleepers;
  /** The key whose turn has just failed. That turn runs again, and only reports the failure. */
  #failure: { readonly name: string; readonly error: unknown } | undefined;
  /** The oldest first. */
  readonly #failedNames = new Set<string>();

  constructor(sleepers: Sleepers) {
    this.#sleepers = sleepers;
  }

  /** Returns the names of the keys that are to be upgraded before the next step. */
  step(turn: ActiveTurn): readonly string[] {
    const { state } = turn;
    const pass = state.sleep?.pass;
    if (pass === undefined || pass.after === null) return [];
    turn.ports.watch?.begins(upkeepService, "upgrade");
    const range = nextRange(state, pass.after, pass.tags);
    if (range === undefined) {
      finish(turn, pass);
      return [];
    }
    const due: string[] = [];
    let last = range.below;
    let keys = 0;
    let bytes = 0;
    for (const sleeper of this.#sleepers.all(range, (error) => noteFailure(turn, pass, error))) {
      if (awaitsUpgrade(state, sleeper)) due.push(sleeper.name);
      keys++;
      bytes += sleeper.image.length;
      if (due.length < maxStep.dueKeys && keys < maxStep.keys && bytes < maxStep.bytes) continue;
      last = sleeperKey(sleeper.name);
      break;
    }
    touch(pass).after = last;
    return due;
  }

  /** Does nothing if the key has woken or has been erased meanwhile. */
  upgradeKey(turn: ActiveTurn, name: string): void {
    const { state, ports } = turn;
    const failure = this.#failure;
    this.#failure = undefined;
    const pass = state.sleep?.pass;
    if (pass === undefined) return;
    if (failure?.name === name) noteFailure(turn, pass, describeFailure(name, failure.error));
    if (this.hasFailed(name)) return;
    const sleeper = this.#sleepers.find(name);
    if (sleeper === undefined || !awaitsUpgrade(state, sleeper)) return;
    if (ports.isCrowded?.() === true) throw waitForDisk(turn, { kind: "room" });
    const letters = state.dead.size;
    turn.keys!.wake(turn, name);
    // Dead letters stay in memory, and failing messages need room for theirs.
    if (state.dead.size > Math.max(letters, ports.maxDeadLetters / 2))
      throw new MaceKenError("MK_METHOD_MISSING", "its work has lost its code, and there are too many dead letters");
    touch(pass).woken++;
    if (pass.woken % keysBetweenNotes !== 0) return;
    const message = `${pass.woken} sleeping keys are upgraded, and at most ${countDueKeys(state)} are left`;
    turn.outputs.note({ level: "info", message, fields: undefined });
  }

  /** Call it when the turn of `upgradeKey` has failed. Returns false for a bug of ours. */
  takeFailure(name: string, error: unknown): boolean {
    if (error instanceof MaceKenError && error.code === "MK_ASSERTION_FAILED") return false;
    this.#failure = { name, error };
    this.#failedNames.add(name);
    if (this.#failedNames.size > maxFailedNames) this.#failedNames.delete(this.#failedNames.values().next().value!);
    return true;
  }

  /** Whether the key has lately failed to wake in this process. */
  hasFailed(name: string): boolean {
    return this.#failedNames.has(name);
  }
}

/**
 * The rest of the first space behind `after` that may have due keys; undefined at the end. Owners come before the keys below them, as
 * they do at a start, because their `upgraded` may erase those.
 */
function nextRange({ sleep, kinds }: NodeState, after: string, tags: readonly string[]): KeyRange | undefined {
  const due = tags.filter((tag) => sleep!.counts.has(tag)).map((tag) => parseCodeTag(tag)!);
  const mayBeDue = (space: string): boolean =>
    sleep!.counts.has(sleeperTag.space(space)) &&
    due.some((tag) => tag.kind !== "shape" || tag.space === undefined || tag.space === space);
  const isBelow = (kind: string): number => Number(kinds!.get(kind)!.path.split("/").length > 2);
  const spaces = ["", ...[...(kinds?.keys() ?? [])].sort().sort((a, b) => isBelow(a) - isBelow(b))];
  const ranges = spaces.map((space) => sleeperRange(space));
  const at = ranges.findIndex(({ from, below }) => from <= after && after <= below);
  if (at >= 0 && after < ranges[at]!.below && mayBeDue(spaces[at]!)) return { ...ranges[at]!, from: `${after}\0` };
  return ranges.find((_, index) => index > at && mayBeDue(spaces[index]!));
}

function noteFailure({ outputs }: ActiveTurn, pass: UpgradePass, error: MaceKenError): void {
  touch(pass).failed++;
  if (pass.failed > maxNotedFailures) return;
  const fields = { stack: stackOf(error.cause ?? error), remedy: error.remedy };
  outputs.note({ level: "error", message: String(error), fields });
}

function finish({ state, outputs }: ActiveTurn, pass: UpgradePass): void {
  const left = countDueKeys(state);
  if (left === 0) {
    delete touch(state.sleep!).pass;
    outputs.note({ level: "info", message: "all sleeping keys are upgraded", fields: undefined });
    return;
  }
  touch(pass).after = null;
  const count = Math.min(left, pass.failed || left);
  outputs.note({
    level: "error",
    message: `${count === 1 ? "1 sleeping key" : `${count} sleeping keys`} could not be upgraded. The next start tries again`,
    fields: { remedy: "`maceken upgrade --dry-run` names the keys and their errors." },
  });
}
