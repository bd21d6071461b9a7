/**
 * The changes that new code makes to stored data when a node starts, and the notes that report them to an operator.
 * This file only describes the changes, and decides nothing.
 */
import type { Constant } from "../../heap/objects/shapes.ts";
import type { ClassChange } from "../../heap/loading/outdated-objects.ts";
import type { AppDefinition } from "../../service/app.ts";

export interface StartNote {
  readonly level: "info" | "warn";
  readonly message: string;
  readonly code?: string;
}

/** Harm that is likely. `upgrade --dry-run --strict` fails on it. */
export interface UpgradeWarning {
  /** A stable name for programs that read `--json`, such as "field-replaced". */
  readonly kind: string;
  /** The message has no counts and no keys, so that it is the same in all parts of a node. */
  readonly message: string;
  readonly remedy: string;
  /** If this is set, the harm refuses the start unless the option `acceptLoss` lists this word. */
  readonly loss?: string;
}

export interface UpgradeFacts {
  readonly fromVersion: number;
  /** The services in the data. */
  readonly services: readonly string[];
  readonly changes: readonly ClassChange[];
  /** The same for sleeping keys, which change when they wake. Here `objects` counts keys. */
  readonly changesAsleep: readonly ClassChange[];
  /** Pending work that becomes dead letters. */
  readonly lost: readonly string[];
  /** Suspended functions that other methods take over. */
  readonly resumed: readonly string[];
  /** Suspended functions that continue in the changed source of their function. */
  readonly moved: readonly string[];
  /** The same for those whose new place a person should check. They are not among `warnings`, so `--strict` passes. */
  readonly doubtful: readonly string[];
  /** Suspended functions that cannot continue, of failed calls that are held for an operator. */
  readonly stuck: readonly string[];
  /** The warnings are only known at the end of the first turn, because `upgraded` may remove their causes. */
  readonly warnings: readonly UpgradeWarning[];
}

/** The start is not refused, because that would block the rollback of a caller whose new messages do not fit. */
export const stuckCallsWarning: UpgradeWarning = {
  kind: "held-calls-stuck",
  message: "held calls wait at an await that this code lacks",
  remedy:
    "They can go on once you deploy their method again; it need not be called. `dead drop` ends them without their catch and finally blocks.",
};

export function warningNote({ message, remedy }: UpgradeWarning): StartNote {
  return { level: "warn", message: `${message}. ${remedy}` };
}

export function* upgradeNotes(
  { fromVersion, services, changes, changesAsleep, lost, resumed, moved, doubtful, stuck }: UpgradeFacts,
  app: AppDefinition,
): Iterable<StartNote> {
  const { version } = app;
  if (fromVersion < version) yield { level: "info", message: `upgraded from version ${fromVersion} to ${version}` };
  if (fromVersion > version) {
    yield { level: "warn", message: `taken back from version ${fromVersion} to ${version}` };
    for (const name of services.filter((each) => !app.has(each)))
      yield { level: "warn", message: `the service ${name} of version ${fromVersion} is deleted` };
  }
  for (const change of changes) yield* changeNotes(change, false);
  for (const change of changesAsleep) yield* changeNotes(change, true);
  for (const what of [...resumed, ...moved]) yield { level: "info", message: what };
  for (const what of doubtful) yield { level: "warn", message: what };
  for (const what of stuck)
    yield { level: "warn", code: "MK_FRAMES_OUTDATED", message: `a held call cannot go on: ${what}` };
  for (const what of lost)
    yield { level: "warn", code: "MK_METHOD_MISSING", message: `moved to the dead letters: ${what}` };
}

function* changeNotes(change: ClassChange, isAsleep: boolean): Iterable<StartNote> {
  const { objects } = change;
  const noun = objects === 1 ? "object" : "objects";
  if (hasChanged(change)) {
    const message = `${describeClassChange(change)} (${isAsleep ? `in ${formatSleepers(objects)}` : `${objects} ${noun}`})`;
    yield { level: change.dropped.length > 0 ? "warn" : "info", message };
  }
  if (change.unset.length === 0) return;
  yield {
    level: "warn",
    message: describeUnset(change, isAsleep ? formatSleepers(objects) : `${objects} stored ${noun}`),
  };
}

/** `due`: how many sleeping keys the upgrade has to wake, at most. */
export function passNotes(due: number): StartNote[] {
  return due === 0
    ? []
    : [{ level: "info", message: `the upgrade wakes up to ${formatSleepers(due)} in the background` }];
}

export function formatSleepers(count: number): string {
  return count === 1 ? "1 sleeping key" : `${count} sleeping keys`;
}

export function* changedConstantNotes(constants: readonly Constant[]): Iterable<StartNote> {
  let last = "";
  for (const { name, isStatic } of constants.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    // The components of a constant change with it.
    if (name === last || name.startsWith(`${last}.`)) continue;
    last = name;
    yield isStatic
      ? { level: "warn", message: `${name} has changed since it was stored: what refers to it has the new content` }
      : { level: "info", message: `${name} is gone or has changed since it was stored: what is stored stays as it is` };
  }
}

/** Whether the class has changed. It has not if the only finding is that objects have unset fields. */
function hasChanged({ name, storedName, added, dropped, left, unset, renamed }: ClassChange): boolean {
  return (
    unset.length === 0 ||
    renamed !== undefined ||
    added.length + dropped.length + left.length > 0 ||
    name !== storedName
  );
}

function describeUnset({ name, unset }: ClassChange, where: string): string {
  const fields = unset.map((field) => `${name}.${field}`).join(", ");
  return `${fields} ${unset.length === 1 ? "is" : "are"} undefined in ${where}: only a constructor sets ${unset.length === 1 ? "it" : "them"}, and constructors do not run again. Give the class an initialiser, \`${unset[0]} = …\`, or set ${unset.length === 1 ? "it" : "them"} in \`upgraded\``;
}

/** Formats a change, for example as `Bank: new notes, #seq; dropped #old`. */
function describeClassChange({ name, storedName, added, dropped, left, renamed = {} }: ClassChange): string {
  const pieces = [
    ...Object.entries(renamed).map(([from, to]) => (to === null ? `deleted ${from}` : `renamed ${from} to ${to}`)),
    ...(added.length > 0 ? [`new ${added.join(", ")}`] : []),
    ...(dropped.length > 0 ? [`dropped ${dropped.join(", ")}`] : []),
    ...(left.length > 0 ? [`no longer declared, still stored: ${left.join(", ")}`] : []),
    ...(name === storedName ? [] : [`was ${storedName}`]),
  ];
  return `${name}: ${pieces.length === 0 ? "fields in another order" : pieces.join("; ")}`;
}
