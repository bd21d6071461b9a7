/**
 * Reads `static resume = { "transfer#2": "afterHold" }`: which method continues a suspended function whose code has
 * changed, and which entries match no call. `#2` is the second `await` in the source of the function. `@2` is the
 * number that the compiler has given to an await.
 */
import { keptVariablesOf } from "../../async/moved-frames.ts";
import { awaitNumberOf } from "../../async/same-awaits.ts";
import { describeFrame } from "../../async/suspended-calls.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { classOfService, findMethod } from "../../service/service-class.ts";

/** The entries of an object's class, each with the name of its method. */
export function resumeEntriesOf(owner: unknown): Readonly<Record<string, string>> {
  if (typeof owner !== "object" || owner === null) return {};
  return (classOfService(owner) as { resume?: Readonly<Record<string, string>> } | undefined)?.resume ?? {};
}

/** The entries that would match the frame, the recommended one first. None for a function that is no method. */
export function entriesFor(frame: object): string[] {
  const { $this, $at } = frame as { readonly $this: unknown; readonly $at: number };
  if (typeof $this !== "object" || $this === null) return [];
  const { title } = describeFrame(frame);
  const owners = (classOfInstance($this)?.chain ?? []).map(({ name }) => `${shortName(name)}.`);
  const owner = owners.find((each) => title.startsWith(each));
  if (owner === undefined) return [];
  const name = title.slice(owner.length);
  const number = awaitNumberOf(frame);
  return [...(number === undefined ? [] : [`${name}#${number}`]), `${name}@${$at}`];
}

/** The method that continues the function, if its class names one. */
export function resumeMethodOf(frame: object): string | undefined {
  const { $this } = frame as { readonly $this: object };
  const entries = resumeEntriesOf($this);
  const methods = entriesFor(frame).map((entry) => entries[entry]);
  return methods.find((method) => method !== undefined && findMethod($this, method) !== undefined);
}

/**
 * For a frame that no entry continues: explains why the entries of its class do not match; undefined if there are none.
 * With `forItsFunction`, entries for other functions are ignored.
 */
export function whyNotResumed(frame: object, forItsFunction: boolean): string | undefined {
  const entries = resumeEntriesOf((frame as { readonly $this: unknown }).$this);
  const matching = entriesFor(frame);
  const [needed] = matching;
  if (needed === undefined) return undefined;
  const named = matching.find((entry) => entries[entry] !== undefined);
  if (named !== undefined) return `the entry "${named}" of \`resume\` names ${entries[named]!}, which is no method`;
  const others = Object.keys(entries).filter((entry) => !forItsFunction || functionOf(entry) === functionOf(needed));
  if (others.length === 0) return undefined;
  return `\`resume\` has ${others.map((entry) => `"${entry}"`).join(", ")}, but this call matches only "${needed}"`;
}

/** The remedy for frames that cannot continue, with class members that can be pasted. Nothing if no entry could match. */
export function remedyWithEntries(frames: readonly object[]): { readonly remedy?: string } {
  const classes = new Map<string, Map<string, object>>();
  for (const frame of frames) {
    const [entry] = entriesFor(frame);
    if (entry === undefined) continue;
    const name = classOfService((frame as { readonly $this: object }).$this).name;
    classes.set(name, (classes.get(name) ?? new Map<string, object>()).set(entry, frame));
  }
  if (classes.size === 0) return {};
  const members = Array.from(classes, ([name, entries]) => `in ${name}, \`${formatMembers(entries)}\``);
  return {
    remedy: `If calls wait there only briefly, try again. Otherwise put back the await, the order or the variable that the message names. To make your change all the same, leave the old method as it was until its calls have finished, and start new calls in a changed copy with another name. Or continue the calls in new methods, and write their remaining steps there: ${members.join("; ")}. These methods do not get the position of a loop over a collection. Or keep the old module and list it in \`app({ retired })\`. Or start the previous version, and let the calls that \`maceken calls ls\` shows finish or cancel them (--drain-calls waits for handlers, and names the jobs that remain). If this start is a rollback, add --take-back-from VERSION, which accepts steps that have changed places.`,
  };
}

/** `frames`: a frame for each entry that one class needs. The entries that the class has already are repeated. */
function formatMembers(frames: ReadonlyMap<string, object>): string {
  const [{ $this }] = [...frames.values()] as [{ readonly $this: object }];
  const entries = { ...resumeEntriesOf($this) };
  const methods: string[] = [];
  for (const entry of [...frames.keys()].sort()) {
    let method = entry.replace(/[#@](?=\d+$)/, "After").replace(/[^\p{ID_Continue}$]/gu, "_");
    while (method in $this) method += "_";
    entries[entry] = method;
    const variables = keptVariablesOf(frames.get(entry)!);
    const locals = variables.length === 0 ? "_" : `{ ${variables.join(", ")} }`;
    let awaited = "awaited";
    while (variables.includes(awaited)) awaited += "_";
    // `Object()` has the type `any`, so the same text compiles as JavaScript and as strict TypeScript.
    const parameters = `${locals} = Object(), ${awaited} = Object()`;
    methods.push(`async ${method}(${parameters}) { await ${awaited}; /* the remaining steps */ }`);
  }
  const list = Object.entries(entries).map(([entry, method]) => `${JSON.stringify(entry)}: "${method}"`);
  return `static resume = { ${list.join(", ")} }; ${methods.join(" ")}`;
}

export function functionOf(entry: string): string {
  return entry.replace(/[#@]\d+$/, "");
}
