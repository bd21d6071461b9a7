/**
 * How the log names the classes of call frames (async/call-frame.ts), and what it keeps of the awaits of their
 * functions, so that suspended calls can continue after the source of these functions has changed. The compiler writes
 * these descriptions (compile/awaits/await-sites.ts), and async/moved-frames.ts reads them. Retired modules (earlier
 * versions of a module, which an app keeps so that such calls can finish) also need a name on which the compiler and
 * the heap agree.
 */
import { contentHash } from "./hash.ts";

/**
 * Part of every function's hash, so that a stored frame never continues in steps with another layout. Raise it when
 * steps number their awaits or name their fields differently.
 */
const layoutVersion = 1;

/** The hash in the name of a class of frames. `structure`: the function's syntax tree as text (compile/text/structure.ts). */
export function functionHashOf(structure: string): string {
  return contentHash(`${layoutVersion} ${structure}`).slice(0, 12);
}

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
 * What the log also keeps of an await, since 0.4.0. `number` is its position among the awaits of its function, as a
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
  /**
   * By the number of an `await`: the fields that its expression uses. `~` marks one that is not needed after the await,
   * and `!` one that no frame has there.
   */
  readonly operands?: Readonly<Record<number, readonly string[]>>;
  /** The awaits whose error a block of the function may end. */
  readonly guarded?: readonly number[];
  /** The fields of `this` that the function reads: anywhere, and in its `catch` and `finally` blocks. */
  readonly reads?: readonly [all: readonly string[], inBlocks: readonly string[]];
  /** Its `FunctionFlow` and `FlowHints` as JSON, which only a deployment parses. */
  readonly flow?: readonly [flow: string, hints: string];
  /** The sites as earlier releases may have stored them, for which the spelling of keys counted. */
  readonly former?: readonly AwaitSite[];
  /** Describes, for messages, the fields that hold the values of unfinished expressions and statements. */
  readonly temporaries?: Readonly<Record<string, string>>;
}

/** A hash of some code without its names, then those names in order, as indexes into `FunctionFlow.names`. */
export type CodeTerm = readonly [hash: string, ...names: number[]];

/** What versions from 0.6.0 on keep of an outermost async function, with the functions inside it. */
export interface FunctionFlow {
  /** An entry for each variable, `name()` for each called function or method, and `.name` for each field of `this`. */
  readonly names: readonly string[];
  readonly points: readonly FlowPoint[];
  readonly awaits: readonly FlowAwait[];
  /** The hashes of the methods of its class, and of the functions of its module, that it calls. */
  readonly callees: Readonly<Record<string, string>>;
  /** The other async methods of its class, and those of them that have the same text. */
  readonly siblings: readonly string[];
  readonly twins: readonly string[];
  /** Absent in what a release before 0.7.0 has stored. */
  readonly actions?: FlowActions;
}

export interface FlowActions {
  readonly points: readonly (readonly FlowAction[])[];
  /** If other methods of its class await the function, what they do before and after that. */
  readonly callers?: readonly [before: readonly FlowAction[], after: readonly FlowAction[]] | undefined;
}

/** Something that a point does, by itself or in a helper that it calls. */
export interface FlowAction {
  /** `work` is an effect, a message or a timer. A `doubtful` action may do nothing, like a `direct` call whose result is used. */
  readonly kind: "work" | "write" | "call" | "doubtful";
  /** `outside mail` or `pay()`. For a write, `=`, or `-` if it removes something, and then the properties below the field. */
  readonly name: string;
  /** The receiver, if it is known: `.` for `this`, `.name` for a field, or the label of an address. */
  readonly of?: string | undefined;
  /** What its arguments are computed from: variables, properties as `.name`, and literals as from `traitOfLiteral`. */
  readonly traits: readonly string[];
  /** The helper that the point calls, as `name()`. */
  readonly via?: string | undefined;
  /** Whether it follows an await of that helper. */
  readonly isLate?: true | undefined;
}

/** Any literal but a number is a *label*: it says which step is meant, while amounts and delays often change. */
export function traitOfLiteral(value: unknown): string {
  const isNumber = typeof value === "number" || typeof value === "bigint";
  return `${isNumber ? "%" : "'"}${contentHash(String(value)).slice(0, 6)}`;
}

export function isLabelTrait(trait: string): boolean {
  return trait.startsWith("'");
}

/** An await, a simple statement or a condition. */
export interface FlowPoint {
  /**
   * A `step` is a statement with an effect. A `call` keeps the result of a method, which may have an effect too. A
   * `given` point sets a variable to a value that does not depend on the moment: an argument, a caught error or a
   * literal. A `result` keeps what an await has returned. Any other statement is a `value`.
   */
  readonly kind: "await" | "step" | "call" | "result" | "given" | "value" | "test" | "loop";
  readonly term: CodeTerm;
  /**
   * Which points can run before it without repeating a loop. To keep the size linear, this lists only those for which the
   * answer differs from that of the previous point, as ranges: first, end, first, end and so on.
   */
  readonly delta: readonly number[];
  /**
   * The last test or `catch` clause that every way here has passed, whose own `guard` leads to the earlier ones. A test
   * that was false has the complement of its index.
   */
  readonly guard?: number;
  /** For a test that compares something with a literal, what it compares. */
  readonly subject?: CodeTerm;
  /** The variables that it declares or assigns to. */
  readonly writes?: readonly number[];
  /** The first point of the innermost `catch` block around it. */
  readonly inCatch?: number;
  readonly inFinally?: true;
}

export interface FlowAwait {
  /** The number in the name of its inner function, or 0. */
  readonly inner: number;
  readonly at: number;
  readonly point: number;
  /** The awaited call without its arguments. */
  readonly call: CodeTerm;
  /** The awaited expression, if it uses `within`. All other terms leave time limits out. */
  readonly limited?: CodeTerm;
  /** The blocks around it, outermost first. Sites refer to them by position, as in `iterator 0`. */
  readonly blocks: readonly FlowBlock[];
  /** The variables in scope, innermost first. One that has no value yet has the complement of its index. */
  readonly variables: readonly number[];
  /** The unfinished expressions whose values the frame holds, in the order of its site, each with its hash there. */
  readonly values?: readonly (readonly [hash: string, term: CodeTerm])[];
  /** If the call is made by synchronous helpers, its terms with one more of them inlined in each entry. Absent before 0.10.0. */
  readonly inlined?: readonly (readonly [term: CodeTerm, call: CodeTerm])[];
}

export interface FlowBlock {
  /** A frame has no state for the body of a `try`, or for a `loop` without an iterator. A `fixed` block must stay. */
  readonly kind: "try" | "loop" | "fixed";
  readonly term: CodeTerm;
  /** For a loop, the point of its head. For one without an iterator, also the variables that its head declares. */
  readonly point?: number;
  readonly declares?: readonly number[];
  /** For a `finally` block, whether its `try` block has a `return`. */
  readonly returns?: true;
}

/** What the compiler says about a function beside its flow. It is not stored. */
export interface FlowHints {
  readonly awaits: readonly AwaitHints[];
  /** The line of each point in the original file. */
  readonly lines: readonly number[];
  /** The text behind the function's hash, as indexes into `words`. A word that is a number stands for one of the `names`. */
  readonly text: readonly number[];
  readonly words: readonly (string | number)[];
}

export interface AwaitHints {
  /** The texts behind the hashes of `AwaitSite` and `AwaitCall`: as written, and then without time limits. */
  readonly expressions: readonly string[];
  readonly calls: readonly string[];
  readonly blocks: readonly string[];
  readonly initial: readonly InitialValue[];
}

export interface LiteralValue {
  readonly value?: string | number | boolean | null | readonly (string | number)[];
}

/** The value that a variable has at an await, during the first iteration of the blocks at the positions `loops`. */
export interface InitialValue extends LiteralValue {
  readonly content: string;
  readonly loops: readonly number[];
  /** The position of the loop whose head declares the variable. */
  readonly head?: number;
  /** Whether an assignment has given it the value, which may record that an earlier step was done. */
  readonly isAssigned?: true;
}

/** The texts that the log keeps with a class of frames: the sites, the calls and the flow. Releases skip those that they do not know. */
export function notesOfAwaits(sites: readonly AwaitSite[], details: AwaitDetails | undefined): string[] {
  const entries = [...sites, ...(details === undefined ? [] : [{ calls: details.calls }])];
  return [...entries.map((each) => JSON.stringify(each)), ...(details?.flow?.slice(0, 1) ?? [])];
}

export interface StoredAwaits {
  readonly sites: readonly AwaitSite[];
  /** Empty if a release before 0.4.0 has written the notes. */
  readonly calls: readonly AwaitCall[];
  /** Undefined if a release before 0.6.0 has written them. */
  readonly flow: FunctionFlow | undefined;
}

export function awaitsInNotes(notes: readonly string[]): StoredAwaits {
  const entries = notes.map((note): unknown => JSON.parse(note));
  const [details, flow] = entries.filter((each) => !Array.isArray(each)) as [AwaitDetails?, FunctionFlow?];
  return { sites: entries.filter((each): each is AwaitSite => Array.isArray(each)), calls: details?.calls ?? [], flow };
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
