/**
 * Decides at which await of a function's new code a stored frame continues, or says why there is none.
 *
 * | the comparison of the two versions (matching/) finds | the call |
 * |---|---|
 * | a certain place | continues there |
 * | no certain place | continues at the await with its key, if there is one, with a note |
 * | that the place is wrong | is refused. If it is *exempt*, it is treated as in the row above |
 * | that a step has moved and changed | is refused |
 *
 * The last row refuses only calls that 0.7.0 or later has stored, and none in a rollback. The others continue with a note.
 * A call is exempt if a release before 0.6.0 has stored it, or during a rollback: these starts have always succeeded.
 * A `StandInRecord` represents a stored class that the program no longer has, and its *notes* describe the awaits.
 */
import { type AwaitSite, awaitsInNotes, type StoredAwaits } from "../base/frame-class.ts";
import { classOfInstance, StandInRecord } from "../heap/classes/class-registry.ts";
import { lastName } from "../heap/loading/field-moves.ts";
import { shapeIn } from "../heap/objects/mark.ts";
import type { CallFrame } from "./call-frame.ts";
import { findMovesInHelpers } from "./changed-callees.ts";
import { areSequential, type CodeAwait } from "./matching/code-version.ts";
import { findByKey, inOtherBlocks, type SitePair } from "./matching/equal-keys.ts";
import { type FrameChanges, FunctionEdit } from "./matching/function-edit.ts";
import type { PlaceDoubt } from "./matching/moved-actions.ts";
import type { FunctionRenames } from "./matching/renamed-names.ts";
import {
  type CurrentFunction,
  findFunctions,
  currentFlowOf,
  isReverted,
  recoverFlow,
  newHoldersOfText,
  parseFunctionName,
  renamesBeside,
} from "./renamed-functions.ts";

export interface SameSite extends SitePair, Partial<FrameChanges> {
  /** What a person should check, because the place may be wrong. */
  readonly note?: string | undefined;
  /** Why the call is refused, if the last row of the table applies to it. */
  readonly refusal?: string | undefined;
}

export interface SiteVerdict {
  readonly same: SameSite | string;
  /** Where an exempt call continues if it cannot at `same`. */
  readonly fallback?: SameSite | undefined;
}

const rolledBack = new WeakSet<StandInRecord>();

/** Exempts the frames of a class, because its code has been rolled back. */
export function exemptFrames(record: StandInRecord): void {
  rolledBack.add(record);
}

export function findSameSite(frame: CallFrame): SiteVerdict {
  const record = classOfInstance(frame) as StandInRecord;
  if (record.notes.length === 0) return { same: "an earlier release of MaceKen has stored it, without what it awaits" };
  const own = ownFunctionOf(frame);
  const isOlder = own.stored.flow === undefined;
  // The log may have a better description of the same text, from a later call.
  const verdict = (isOlder ? storedFunctionOf(record, record.notes) : own).verdictFor(frame);
  if (isOlder || own.isRolledBack) return verdict;
  const { same } = verdict;
  return { same: typeof same !== "string" && own.isStrict ? (same.refusal ?? same) : same };
}

/** For a frame whose function is unchanged, but for its helpers. Returns why it is refused, or else its note. */
export function judgeHelpers(frame: CallFrame): Pick<SameSite, "note"> | string {
  const own = ownFunctionOf(frame);
  const moved = own.movesInHelpers.get(frame.$at);
  if (moved === undefined) return {};
  const note = `\`await ${storedSiteOf(frame)![2]}\` ${moved.text}`;
  return moved.isCertain && own.isStrict ? note : { note };
}

function ownFunctionOf(frame: CallFrame): StoredFunction {
  const record = classOfInstance(frame) as StandInRecord;
  const shape = shapeIn(frame) ?? record.shapesOfCopies.get(frame);
  return storedFunctionOf(record, shape?.classes[0]?.fields ?? record.notes);
}

/** The stored description of the await at which an outdated frame waits. */
export function storedSiteOf(frame: CallFrame): AwaitSite | undefined {
  const record = classOfInstance(frame) as StandInRecord;
  return storedFunctionOf(record, record.notes).stored.sites.find(([at]) => at === frame.$at);
}

/** A cache by notes, because thousands of calls may wait in the same function. */
const storedFunctions = new WeakMap<readonly string[], StoredFunction>();

function storedFunctionOf(record: StandInRecord, notes: readonly string[]): StoredFunction {
  return storedFunctions.getOrInsertComputed(notes, () => new StoredFunction(record, notes));
}

class StoredFunction {
  readonly stored: StoredAwaits;
  readonly movesInHelpers: ReadonlyMap<number, PlaceDoubt>;
  /** True in a rollback that needs no option, because the version of the app was not raised. */
  readonly #isReverted: boolean;
  readonly #record: StandInRecord;
  readonly #verdicts = new Map<number, SiteVerdict>();
  #edit: FunctionEdit | undefined;

  constructor(record: StandInRecord, notes: readonly string[]) {
    const details = (record.successor?.type.prototype as CallFrame | undefined)?.$facts.details?.();
    this.#record = record;
    this.stored = awaitsInNotes(notes);
    this.movesInHelpers = findMovesInHelpers(notes, details, parseFunctionName(record.compiledName).inner);
    this.#isReverted = record.successor === undefined ? isReverted(record) : record.isSuccessorOlder;
  }

  get isRolledBack(): boolean {
    return this.#isReverted || rolledBack.has(this.#record);
  }

  get isStrict(): boolean {
    return this.stored.flow?.actions !== undefined && !this.isRolledBack;
  }

  verdictFor({ $at, $this }: CallFrame): SiteVerdict {
    if (!this.#verdicts.has($at))
      this.#verdicts.set($at, this.#judge($at, [...renamesBeside(this.#record), ...renamedFieldsOf($this)]));
    return this.#verdicts.get($at)!;
  }

  #judge(at: number, renames: FunctionRenames): SiteVerdict {
    const before = this.stored.sites.find((site) => site[0] === at);
    if (before === undefined) return { same: "it waits for the end of an iterator" };
    const functions = findFunctions(this.#record, this.stored, renames);
    if (typeof functions === "string") return { same: functions };
    const byKey = findByKey(this.stored, at, functions);
    this.#edit ??= this.#compareWith(functions, renames);
    const edit = this.#edit;
    if (edit === undefined) return { same: byKey };

    const about = (fact: string): string => `\`await ${before[2]}\` ${fact}`;
    const { inner } = parseFunctionName(this.#record.compiledName);
    const from = edit.old.awaits.find((each) => each.inner === inner && each.at === at)!;
    const keyed = typeof byKey === "string" ? undefined : awaitOf(byKey, edit, functions);
    const problem = keyed && edit.whyWrong(from, keyed);
    const doubtsAbout = (place: CodeAwait, doubt: string | undefined): Pick<SameSite, "note" | "refusal"> => {
      const moved = edit.findMovedAction(from, place);
      const facts = [doubt, moved?.text, edit.noteOnValues(from, place)].filter((fact) => fact !== undefined);
      return {
        note: facts.length > 0 ? about(facts.join("; it also ")) : undefined,
        refusal: moved?.isCertain ? about(moved.text) : undefined,
      };
    };
    const byPosition = "cannot be identified with certainty, and was matched by its position";
    const doubts = problem === undefined ? keyed && doubtsAbout(keyed, byPosition) : { note: about(problem) };
    const fallback = typeof byKey === "string" ? undefined : { ...byKey, ...doubts };
    const to = edit.pairs.get(from);
    if (to === undefined) {
      if (fallback !== undefined) return { same: problem === undefined ? fallback : about(problem), fallback };
      const { length } = edit.equalsOf(from);
      return { same: length > 1 ? about(`is there ${length} times now, so it is not certain which it was`) : byKey };
    }
    // Between exclusive branches, the blocks in a key say more than the order of the source.
    if (fallback !== undefined && keyed !== to && edit.isByRank(from, to) && !areSequential(edit.equalsOf(to)))
      return { same: fallback };
    const wrong = edit.whyWrong(from, to);
    const changes = edit.changesOf(from, to);
    if (wrong !== undefined || changes === undefined) return { same: about(wrong ?? inOtherBlocks), fallback };
    const { type, facts } = functions.find((each) => each.inner === to.inner)!;
    const now = facts.sites!().find((site) => site[0] === to.at)!;
    const doubt = this.#noteOnName() ?? edit.noteOn(from, to);
    const hasOtherArguments = from.limited !== to.limited;
    return { same: { before, now, type, hasOtherArguments, ...changes, ...doubtsAbout(to, doubt) }, fallback };
  }

  /** Undefined if the text is the same, if there are several functions of the name, or if the new one has no flow. */
  #compareWith(functions: readonly CurrentFunction[], renames: FunctionRenames): FunctionEdit | undefined {
    const { hash, inner } = parseFunctionName(this.#record.compiledName);
    const [outermost, other] = functions.filter((each) => each.inner === 0);
    const current = currentFlowOf(functions);
    if (current === undefined || outermost === undefined || other !== undefined || outermost.hash === hash)
      return undefined;
    const flow = this.stored.flow ?? recoverFlow(this.#record, functions, renames);
    return new FunctionEdit({ ...this.stored, flow }, inner, ...current, renames);
  }

  #noteOnName(): string | undefined {
    const [holder] = newHoldersOfText(this.#record, this.stored);
    return holder && `was found by the name of its function, although ${holder.name} has the old text of that function`;
  }
}

/** The fields that `renamedFields` renames in the object whose method is suspended. */
function renamedFieldsOf(owner: unknown): FunctionRenames {
  const record = typeof owner === "object" && owner !== null ? classOfInstance(owner) : undefined;
  return (record?.renamedFields ?? []).flatMap(({ from }) => {
    const to = lastName(record!, from);
    return to === null ? [] : [[`.${from}`, `.${to}`] as const];
  });
}

function awaitOf({ type, now }: SitePair, { current }: FunctionEdit, functions: readonly CurrentFunction[]): CodeAwait {
  const { inner } = functions.find((each) => each.type === type)!;
  return current.awaits.find((each) => each.inner === inner && each.at === now[0])!;
}

/**
 * Returns the number of the await at which a frame waits, counted in source order. Undefined if the log does not say.
 */
export function awaitNumberOf(frame: object): number | undefined {
  const { $at, $facts } = frame as Partial<CallFrame>;
  const record = classOfInstance(frame);
  const { sites, calls } =
    record instanceof StandInRecord
      ? storedFunctionOf(record, record.notes).stored
      : { sites: $facts?.sites?.() ?? [], calls: $facts?.details?.().calls ?? [] };
  if (calls.length > 0) return calls.find(([at]) => at === $at)?.[1];
  // Earlier releases have only the order in which the awaits run, which differs if one is inside another.
  return sites.findIndex(([at]) => at === $at) + 1 || undefined;
}
