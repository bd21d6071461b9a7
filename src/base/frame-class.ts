/**
 * How the log names the classes of call frames (async/call-frame.ts), and what it keeps of the awaits of their
 * functions, so that suspended calls can continue after the source of these functions has changed. The compiler writes
 * these descriptions (compile/awaits/await-sites.ts), and async/moved-frames.ts reads them. Retired modules (earlier
 * versions of a module, which an app keeps so that such calls can finish) also need a name on which the compiler and
 * the heap agree.
 */

/**
 * The number of the await, what identifies it, its text for people, then the fields of a frame that waits there:
 *
 * | | holds |
 * |---|---|
 * | `who` | the variable of that name |
 * | `who$1=who` | the variable `who` |
 * | `$1={who,count^2/2,last?}` | an object with variables that inner functions use: the outer one of two called `count`; `last`, which has no value yet |
 * | `$2=[who]` | such an object of a function around this one |
 * | `$t1=iterator 0` | what a loop or an expression keeps |
 * | `~who`, `~who$1=who` | a variable that is not needed any more; the frame itself if its value was not kept |
 */
export type AwaitSite = readonly [at: number, key: string, text: string, ...fields: string[]];

/**
 * What versions from 0.4.0 on also keep of an await. `number` is its position among the awaits of its function, as a
 * person would count them in the source. `call` is a hash of the call without its arguments, and `blocks` one of the
 * loops, functions and `try` blocks around it. The await is the `rank`th of `count` awaits that are equal in both.
 */
export type AwaitCall = readonly [
  at: number,
  number: number,
  call: string,
  blocks: string,
  rank: number,
  count: number,
];

/** What the compiler says about a function's awaits beside their sites. */
export interface AwaitDetails {
  readonly calls: readonly AwaitCall[];
  /** The sites as earlier releases may have stored them, for which the spelling of keys counted. */
  readonly former?: readonly AwaitSite[];
  /** Describes, for messages, the fields that hold the values of unfinished expressions and statements. */
  readonly temporaries?: Readonly<Record<string, string>>;
}

/** The texts that the log keeps with a class of frames. Earlier releases skip the last one, which is not an array. */
export function notesOfAwaits(sites: readonly AwaitSite[], details: AwaitDetails | undefined): string[] {
  return [...sites, ...(details === undefined ? [] : [{ calls: details.calls }])].map((each) => JSON.stringify(each));
}

/** `calls` is empty if an earlier release has written the notes. */
export function awaitsInNotes(notes: readonly string[]): { sites: AwaitSite[]; calls: readonly AwaitCall[] } {
  const entries = notes.map((note) => JSON.parse(note) as AwaitSite | AwaitDetails);
  return {
    sites: entries.filter((each): each is AwaitSite => Array.isArray(each)),
    calls: entries.find((each): each is AwaitDetails => !Array.isArray(each))?.calls ?? [],
  };
}

/** A field of the frames that hold variables which are not needed. Frames of earlier releases do not have it. */
export const unusedValuesField = "~";

/**
 * The end of the name of a class of frames, `PATH#TITLE@HASH`. Functions inside a function have its title and a number,
 * and its hash.
 */
export const frameClassEnding: RegExp = /(?:\.\d+)?@[0-9a-f]{12}$/;

/** The two halves of `PATH#NAME`. The name of a private method contains a `#` too: `PATH#CLASS.#METHOD@HASH`. */
export function splitClassName(name: string): readonly [path: string, ownName: string] {
  let end = name.lastIndexOf("#");
  if (name[end - 1] === ".") end = name.lastIndexOf("#", end - 1);
  return [name.slice(0, Math.max(0, end)), name.slice(end + 1)];
}

/**
 * Whether a class in the log is that of a function's frames. Classes that the program does not have are in
 * `HeapLoader.classes.missing`.
 */
export function isFrameClass(name: string): boolean {
  return frameClassEnding.test(name);
}

/**
 * The key under which functions of a retired module reach a private member of the current class. The compiler emits the
 * key, and the heap defines an accessor for it.
 */
export function retiredKey(className: string, name: string): string {
  return `maceken.retired ${className}.${name}`;
}
