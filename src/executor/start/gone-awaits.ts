/**
 * Finds the awaits of the code that ran last at which a call could not go on in this code, whether or not one waits there now. Each is
 * judged like a stored call, on a *specimen*: a dummy frame that has all its variables.
 */
import { exemptFrames } from "../../async/same-awaits.ts";
import { titleOfFrame } from "../../async/suspended-calls.ts";
import { awaitsInNotes, unusedValuesField } from "../../base/frame-class.ts";
import { makeBare } from "../../heap/classes/bare-instances.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { allClasses, StandInRecord } from "../../heap/classes/class-registry.ts";
import { StoredClasses } from "../../heap/loading/class-resolver.ts";
import type { LastOutline } from "../../turn/state/code-outline.ts";
import { fateOf, formatCallFrame } from "../../turn/work/outdated-frames.ts";

/** Each finding reads `Bank.transfer, waiting at its await 1: …`. `stored`: the names of the classes in the log, which show a rollback too. */
export function findGoneAwaits(last: LastOutline, stored: ReadonlySet<string>, isRollback: boolean): string[] {
  const classes = new StoredClasses();
  // All stand-ins must exist before the first is judged, because a function may await another that was renamed.
  const records = last
    .all("awaits")
    .map(([className, fields]) => classes.resolve(className, [{ className, privates: [], fields }], "object", []));
  return records.flatMap((record) => {
    if (!(record instanceof StandInRecord)) return [];
    record.allNames = new Set([...stored, record.name]);
    if (isRollback) exemptFrames(record);
    return awaitsInNotes(record.notes).sites.flatMap(([$at, , , ...fields]) => {
      const names = [unusedValuesField, ...fields.map((field) => field.replace(/^~|=.*/g, ""))];
      const frame = Object.assign(makeBare(record), Object.fromEntries(names.map((name) => [name, {}])));
      const isOwner = ({ name }: { name: string }): boolean => titleOfFrame(frame).startsWith(`${shortName(name)}.`);
      const owner = allClasses().findLast(({ chain }) => chain.some(isOwner));
      const fate = fateOf(Object.assign(frame, { $at, $this: owner && makeBare(owner) }));
      return "why" in fate ? [`${formatCallFrame(frame)}: ${fate.why}`] : [];
    });
  });
}
