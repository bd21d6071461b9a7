/**
 * Upgrades single sleepers for the pass. A key without work is upgraded on a copy, and sleeps on with a new image, so one turn can do many.
 * If its upgrade starts work, the copy enters the heap as the turn's last key. Any other key gets a message and a turn of its own.
 *
 * No savepoint is needed. If an upgrade fails, the whole turn is undone, and runs again only to report that key.
 */
import { hasAsyncWork } from "../../async/ready-jobs.ts";
import { MaceKenError, stackOf } from "../../base/error.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { UpgradedImage } from "../../heap/images/upgraded-image.ts";
import { watchSubgraph } from "../../heap/loading/subgraph-reader.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { KeyCopy } from "../../turn/current/entered-keys.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { wakeLater } from "../../turn/running/upkeep-messages.ts";
import { hasWork, isOfWork, needsTables, type Visits } from "../sleep/visits.ts";
import { adoptKey, finishWaking, type WakingPorts } from "../sleep/waking.ts";
import { describeFailure, upgradeWoken } from "../sleep/woken-upgrade.ts";
import { countDueKeys, isCodeTag, isShapeTag, methodTagOf, shapeTagsOf } from "../../turn/sorted/code-tags.ts";
import { isSharedTag, sharedObjectsOf, sharedTag } from "../../turn/sorted/shared-objects.ts";
import { type Sleeper, sleeperTag, spaceOf } from "../../turn/sorted/sleeper-format.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { noteKeyed } from "../../turn/state/service-table.ts";
import type { KeyWork } from "../../turn/work/key-work.ts";

/** The first failures of a pass get a note each. */
const maxNotedFailures = 10;
const maxFailedNames = 1_000;
const keysBetweenNotes = 100_000;
/** The pass waits this long for the memory that the upgrade of one key needs, and then goes on without that key. */
const maxShortageMs = 10_000;

/** What upgrades need of the indexes of keys (life/key-indexes.ts). */
interface UpgradedIndexes {
  readonly kinds: Kinds;
  readonly work: KeyWork;
  readonly visits: Visits;
}

export class SleeperUpgrades {
  readonly #indexes: UpgradedIndexes;
  readonly #ports: WakingPorts;
  /** The key that is to blame if the running turn fails, or if the last one has failed. */
  #suspect: string | undefined;
  /** The error with which the suspect's turn has just failed. */
  #failure: MaceKenError | undefined;
  /** The last key for whose upgrade the heap has had no room. `isOverdue`: the next turn has to leave it to a message of its own. */
  #shortage: { readonly name: string; readonly since: number; isOverdue: boolean } | undefined;
  /** The oldest first. */
  readonly #failedNames = new Set<string>();

  constructor(indexes: UpgradedIndexes, ports: WakingPorts) {
    this.#indexes = indexes;
    this.#ports = ports;
  }

  /** Whether the upgrade of a due key can begin on a copy. */
  fitsCopy(state: NodeState, sleeper: Sleeper): boolean {
    const { name, image, tags } = sleeper;
    const { maxRewrittenBytes } = this.#ports.sleepers.store;
    if (image.length > maxRewrittenBytes || this.#indexes.kinds.keyOf(name)?.kind.sleeps !== true) return false;
    const hasLostTimer = tags.some((tag) => !isShapeTag(tag) && state.sleep!.pass!.tags.includes(tag));
    // The guard of a deferred message is asked again only when its key wakes.
    return !hasLostTimer && !needsTables(state, sleeper) && !this.#ports.hasDeferred(name);
  }

  /** Returns the upgraded copy, whose `sleeper` the caller has to store. Undefined if the key has woken: no other code may then run in the turn. */
  upgradeCopy(turn: ActiveTurn, sleeper: Sleeper): KeyCopy | undefined {
    const { state, entered } = turn;
    const { name } = sleeper;
    this.#begin(turn, name);
    const subgraph = this.#ports.sleepers.load(sleeper, { decodes: true });
    const copy = { name, service: subgraph.roots[0]!, sleeper, subgraph };
    noteKeyed(copy.service, name);
    const key = entered.addCopy(copy, true);
    entered.noteLoaded(key, true);
    if (hasWork(copy)) adoptKey(turn, this.#ports, key);
    const { changeCount } = turn;
    upgradeWoken(turn, this.#ports, sleeper, subgraph);
    const hasStartedWork = turn.changeCount !== changeCount || turn.hasWork || hasAsyncWork();
    const maySleepOn = !hasStartedWork && key.state === "asleep" && key.fate === "kept";
    const image = maySleepOn ? this.#writeImage(state, copy) : undefined;
    if (image === undefined || image.shapes.some(isOfWork)) {
      if (key.state === "asleep") adoptKey(turn, this.#ports, key);
      finishWaking(turn, this.#ports.sleepers, key);
      return undefined;
    }
    entered.leave(key);
    this.#suspect = undefined;
    watchSubgraph(subgraph);
    return { ...copy, sleeper: withImage(state, copy, image) };
  }

  #writeImage({ sleep }: NodeState, { sleeper, subgraph }: KeyCopy): UpgradedImage | undefined {
    const shared = sharedObjectsOf(sleep!, sleeper.tags);
    return this.#indexes.visits.upgradedImages.writeUpgraded(
      subgraph,
      shared,
      this.#ports.sleepers.store.maxRewrittenBytes,
    );
  }

  /** Upgrades a due key in the heap. No other code may run in the turn. */
  wake(turn: ActiveTurn, name: string): void {
    const { state, ports } = turn;
    const letters = state.dead.size;
    this.#begin(turn, name);
    turn.keys!.wake(turn, name);
    // Dead letters stay in memory, and failing messages need room for theirs.
    if (state.dead.size > Math.max(letters, ports.maxDeadLetters / 2))
      throw new MaceKenError("MK_METHOD_MISSING", "its work has lost its code, and there are too many dead letters");
  }

  #begin({ state, outputs }: ActiveTurn, name: string): void {
    this.#suspect = name;
    const pass = touch(state.sleep!.pass!);
    pass.woken++;
    if (pass.woken % keysBetweenNotes !== 0) return;
    const message = `${pass.woken} sleeping keys are upgraded, and at most ${countDueKeys(state)} are left`;
    outputs.note("info", message);
  }

  // ---- failures

  /** Call it first in each turn of the node's upkeep. Returns true if the turn has to report a failure, and must upgrade no key. */
  beginTurn(turn: ActiveTurn, suspect: string | undefined): boolean {
    const failure = this.#failure;
    this.#failure = undefined;
    this.#suspect = suspect;
    if (failure === undefined) return false;
    noteFailedUpgrade(turn, failure);
    if (this.#shortage?.isOverdue === true) wakeLater(turn, this.#shortage.name);
    this.#shortage = undefined;
    return true;
  }

  /** Call it when such a turn has failed. Returns whether the upgrade of a key is to blame. The turn must then run again at once. */
  takeFailure(error: unknown): boolean {
    const name = this.#suspect;
    if (name === undefined) return false;
    this.#failure = describeFailure(name, error);
    this.#failedNames.add(name);
    if (this.#failedNames.size > maxFailedNames) this.#failedNames.delete(this.#failedNames.values().next().value!);
    return true;
  }

  /** Like `takeFailure`, for a turn that lacks memory. The key may be innocent, so it is upgraded as soon as there is room. */
  takeShortage(error: MaceKenError, now: number): boolean {
    const name = this.#suspect;
    if (name === undefined) return false;
    if (this.#shortage?.name !== name) this.#shortage = { name, since: now, isOverdue: false };
    this.#shortage.isOverdue = now - this.#shortage.since >= maxShortageMs;
    return this.#shortage.isOverdue && this.takeFailure(error);
  }

  /** Whether the key's upgrade has lately failed in this process, or is poison. */
  hasFailed(name: string): boolean {
    return this.#failedNames.has(name) || this.isPoison(name);
  }

  /** Whether the key's upgrade has ended the process until its message became a dead letter. Only a retry of that letter runs it again. */
  isPoison(name: string): boolean {
    const letters = this.#indexes.work.dead.of(name);
    return letters.some(([, { input }]) => input.kind === "request" && input.method === "upgradeKey");
  }
}

export function noteFailedUpgrade({ state, outputs }: ActiveTurn, error: MaceKenError): void {
  const pass = touch(state.sleep!.pass!);
  pass.failed++;
  if (pass.failed > maxNotedFailures) return;
  const fields = { stack: stackOf(error.cause ?? error), remedy: error.remedy };
  outputs.note("error", String(error), fields);
}

/** The entry of a key as if it fell asleep now. The first object of the image is its service. */
function withImage(
  { version, sleep }: NodeState,
  { sleeper, subgraph }: KeyCopy,
  { bytes, objects, shapes, sharedNumbers }: UpgradedImage,
): Sleeper {
  const formerVersion = sleeperTag.version(sleeper.version);
  const tags = sleeper.tags.filter((tag) => tag !== formerVersion && !isCodeTag(tag) && !isSharedTag(tag));
  for (const number of sharedNumbers) tags.push(sharedTag(number));
  tags.push(sleeperTag.version(version), ...shapeTagsOf(sleep!.era ?? 0, spaceOf(sleeper.name), shapes[0]!, shapes));
  for (const timer of subgraph.roots.slice(1))
    tags.push(methodTagOf(timer, (service) => shapes[objects.indexOf(service)]!.number)!);
  return { ...sleeper, version, tags, image: bytes };
}
