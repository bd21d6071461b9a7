/**
 * Finds the function of the program to which a stored class of frames belongs: the one of the same name, or else the
 * one that it was renamed to. A `StandInRecord` represents a stored class that the program no longer has.
 */
import {
  awaitsInNotes,
  type FlowHints,
  type FunctionFlow,
  frameClassEnding,
  isFrameClass,
  type StoredAwaits,
} from "../base/frame-class.ts";
import { classesWithoutEnding, type StandInRecord } from "../heap/classes/class-registry.ts";
import { isOfRetiredModule } from "../heap/loading/retired-classes.ts";
import { CallFrame, type FunctionFacts } from "./call-frame.ts";
import { flowBeforeRenames, type SitesOfBoth } from "./matching/older-names.ts";
import { type FunctionRenames, isSameButForWrappers } from "./matching/renamed-names.ts";

/** The end of the name of a class of frames, after the class or module of its function. */
const functionEnding = /(?<=[.#])(#?[^.#/]+)(?:\.(\d+))?@([0-9a-f]{12})$/;

export const goneFunction = "the function does not exist any more";

export interface FunctionName {
  /** The name and hash of the outermost function. */
  readonly name: string;
  readonly hash: string;
  /** The number of an inner function, or 0. */
  readonly inner: number;
}

export interface CurrentFunction extends FunctionName {
  /** Its class of frames. */
  readonly type: unknown;
  readonly facts: FunctionFacts;
}

export function parseFunctionName(className: string): FunctionName {
  const [, name = "", inner = "0", hash = ""] = functionEnding.exec(className) ?? [];
  return { name, hash, inner: Number(inner) };
}

function functionsLike({ compiledName }: StandInRecord, ending: RegExp): CurrentFunction[] {
  return classesWithoutEnding(compiledName, ending)
    .filter((each) => each.type.prototype instanceof CallFrame && !isOfRetiredModule(each))
    .map(({ name, type }) => ({ ...parseFunctionName(name), type, facts: (type.prototype as CallFrame).$facts }));
}

/** Returns the function with its inner functions, or says why there is none. */
export function findFunctions(
  record: StandInRecord,
  stored: StoredAwaits,
  renames: FunctionRenames,
): readonly CurrentFunction[] | string {
  const named = functionsLike(record, frameClassEnding);
  // The name of an anonymous `durable` function is its position in the module, which another one may have taken.
  if (/^durable\d+$/.test(parseFunctionName(record.compiledName).name)) {
    const holders = newHoldersOfText(record, stored);
    if (new Set(holders.map(({ name }) => name)).size === 1) return holders;
  }
  return named.length > 0 ? named : findRenamed(record, stored, renames);
}

/** The functions of the same class that have got the stored function's text. */
export function newHoldersOfText(record: StandInRecord, { flow }: StoredAwaits): readonly CurrentFunction[] {
  const { hash } = parseFunctionName(record.compiledName);
  return functionsLike(record, functionEnding).filter((each) => each.hash === hash && !flow?.twins.includes(each.name));
}

/** Whether the function has gone back to a text in which calls had waited before any waited in the stored one. */
export function isReverted(record: StandInRecord): boolean {
  const stem = record.name.replace(frameClassEnding, "");
  const names = [...record.allNames].filter((name) => name.replace(frameClassEnding, "") === stem);
  const earlier = new Set(names.slice(0, names.indexOf(record.name)).map((name) => parseFunctionName(name).hash));
  return functionsLike(record, frameClassEnding).some(({ hash }) => earlier.has(hash));
}

/** Undefined if the function never waits. */
export function currentFlowOf(functions: readonly CurrentFunction[]): [FunctionFlow, FlowHints] | undefined {
  const texts = functions.find(({ facts }) => facts.details !== undefined)?.facts.details?.().flow;
  return texts && [JSON.parse(texts[0]) as FunctionFlow, JSON.parse(texts[1]) as FlowHints];
}

/** The flow of a function that was stored without one, if `functions` differ from it only in names. */
export function recoverFlow(
  { compiledName, allMissing }: StandInRecord,
  functions: readonly CurrentFunction[],
  renames: FunctionRenames,
): FunctionFlow | undefined {
  const { hash } = parseFunctionName(compiledName);
  const stem = compiledName.replace(frameClassEnding, "");
  const sites = functions.flatMap(({ inner, facts }): SitesOfBoth[] => {
    const old = allMissing.get(`${stem}${inner === 0 ? "" : `.${inner}`}@${hash}`);
    return old === undefined ? [] : [[awaitsInNotes(old.notes).sites, facts.sites?.() ?? []]];
  });
  const current = currentFlowOf(functions);
  return current && flowBeforeRenames(hash, sites, ...current, renames);
}

function findRenamed(
  record: StandInRecord,
  stored: StoredAwaits,
  renames: FunctionRenames,
): readonly CurrentFunction[] | string {
  const { flow } = stored;
  const old = parseFunctionName(record.compiledName);
  const all = functionsLike(record, functionEnding);
  const called = (name: string): CurrentFunction[] => all.filter((each) => each.name === name);
  const isEditedCopy = ({ name, inner }: CurrentFunction): boolean => {
    if (inner > 0 || flow?.siblings.includes(name)) return false;
    // The function may call itself.
    const assumed: FunctionRenames = [...renames, [old.name, name]];
    if (flow === undefined) return recoverFlow(record, called(name), assumed) !== undefined;
    const [current] = currentFlowOf(called(name)) ?? [];
    return current !== undefined && isSameButForWrappers(flow, current, assumed);
  };
  let found = newHoldersOfText(record, stored);
  if (found.length === 0) found = all.filter(isEditedCopy);
  const names = [...new Set(found.map(({ name }) => name))];
  if (names.length === 1) return called(names[0]!);
  const doubt = names.length === 0 ? "" : `, and it is not certain whether it is ${names.join(" or ")} now`;
  return goneFunction + doubt;
}

const knownRenames = new WeakMap<object, FunctionRenames>();

/** All functions of the same log that have been renamed. Their callers await them under the new names. */
export function renamesBeside({ allMissing }: StandInRecord): FunctionRenames {
  const known = knownRenames.get(allMissing);
  if (known !== undefined) return known;
  const renames: [string, string][] = [];
  const frameClasses = [...allMissing.values()].filter(({ compiledName }) => isFrameClass(compiledName));
  const stemOf = ({ compiledName }: StandInRecord): string => compiledName.replace(frameClassEnding, "");
  const stems = new Map(frameClasses.map((each) => [stemOf(each), each]));
  for (const [stem, record] of stems) if (functionsLike(record, frameClassEnding).length > 0) stems.delete(stem);
  const gone = new Set(frameClasses.filter((each) => stems.has(stemOf(each))));
  // A function that calls a renamed one is only recognised in the next round.
  for (let count = -1; count < renames.length;) {
    count = renames.length;
    for (const record of gone) {
      const found = findRenamed(record, awaitsInNotes(record.notes), renames);
      if (typeof found === "string") continue;
      renames.push([parseFunctionName(record.compiledName).name, found[0]!.name]);
      gone.delete(record);
    }
  }
  knownRenames.set(allMissing, renames);
  return renames;
}
