/**
 * The shape of a row in the table of operators' commands (command-table.ts), and the validator for requests. A request
 * is a JSON object with the name of a command in `command`, and that command's arguments in its other fields.
 */
import { MaceKenError } from "../../base/error.ts";
import { unknownCommandText } from "./release-check.ts";
import type { Operation } from "../../kernel/contract/kernel-input.ts";
import type { InputWait, KernelView } from "../../kernel/kernel-view.ts";
import type { PartCommands } from "../parts/part-commands.ts";
import type { KeptCopies } from "../../observe/kept-copies.ts";

/** What a command needs in order to read a node, whether the node is running or was loaded from its log. */
export interface NodeReader {
  readonly kernel: KernelView;
  readonly limits: ReadLimits;
  /** Absent if the node was loaded from its log. */
  readonly process?: {
    /** More fields for the answer to `status`, such as the node's addresses. */
    status?(): object;
    /** See `Driver.waits`. */
    waits?(): readonly InputWait[];
    /** Only in a node with parts. */
    readonly part?: Promise<PartCommands> | undefined;
  };
}

export interface ReadLimits {
  /** The number of objects whose size `inspect` measures. */
  readonly maxMeasured: number;
  /** The number of sleeping keys that `inspect` reads for each of its lists. */
  readonly maxSleepers: number;
  /** The number of entries in one page of a listing. */
  readonly maxEntries: number;
  /** Whether turns may run while a listing scans its table. Entries may then come and go during the scan. */
  readonly yieldsToTurns: boolean;
}

/** What a command needs in order to change a node. */
export interface NodeWriter extends NodeReader {
  /** Runs the operation as a system turn. A running node resolves the promise when that turn is durable. */
  readonly operate: (operation: Operation) => Promise<void>;
  snapshot(): Promise<SnapshotProgress>;
  /** Removes what the state does not need from the node's files (running/purge.ts). */
  purge(): Promise<PurgedFiles>;
  /** Why the log cannot grow at the moment; undefined if it can. */
  shortage(): string | undefined;
  /** See `TurnLog.protectSegments`. */
  protectSegments(): void;
  /** Only in a running node whose log is in PostgreSQL. */
  readonly names?: NamesForBackup | undefined;
  /** True for a node that does not run, in which no operation can go on in the background. */
  readonly isStopped: boolean;
}

export interface PurgedFiles {
  /** Old files that could not be removed yet. */
  readonly oldFiles: readonly string[];
  readonly kept: KeptCopies;
  /** Absent if that is not known, as in a stopped node. */
  readonly hasArchive?: boolean;
}

export interface SnapshotProgress {
  readonly done: boolean;
  readonly keepsHistory: boolean;
  /** Given if the snapshot is not done, and the log cannot grow: the reason. */
  readonly shortage?: string;
  /** Set if the log keeps unused names of properties, and the node has looked for them. */
  readonly searchesNames?: true;
}

/** See driver/backup-names.ts. */
export interface NamesForBackup {
  /** Like `snapshot`, but also looks for the unused names of properties. */
  search(): Promise<SnapshotProgress>;
  blanks(): BlanksAnswer;
}

/** The blanks for a backup, with each definition in base64. It is empty if the search has no result. */
export interface BlanksAnswer {
  readonly turn?: number;
  readonly definitions?: readonly (readonly [shape: number, definition: string])[];
}

export interface PartAnswer<Answer> {
  readonly part: number;
  readonly answer: Answer;
}

export function answersIn<T>(answers: readonly PartAnswer<T>[]): T[] {
  return answers.map(({ answer }) => answer);
}

/** The node whose parts were asked. */
export interface MergedNode {
  readonly name: string;
  /** The number of its parts, including those that did not answer. */
  readonly count: number;
}

export interface CommandRow<Target, Args, Result, Node = MergedNode> {
  /** A check for each argument. Other fields of a request are ignored, because a newer client may send more. */
  readonly arguments: Checks;
  /** A condition on several arguments together. */
  isValid?(args: Args): boolean;
  /** Whether the command may change the node. On a stopped node, such a command needs the lock of the log. */
  readonly writes: boolean;
  answer(node: Target, args: Args): Result;
  /** Combines the answers of one or more parts, given in the order of the parts. Absent if the answer is about one part. */
  merge?(
    answers: readonly PartAnswer<Awaited<NoInfer<Result>>>[],
    args: Args,
    node: Node,
  ): Awaited<NoInfer<Result>> | Promise<Awaited<NoInfer<Result>>>;
  /** The dashboard sends this command to all parts. It sends other commands to the part that the page shows. */
  readonly isBroadcast?: true;
  /** Only in a listing (listing.ts): the field of the answer that holds the entries of a page. */
  readonly listField?: string;
}

/** A row whose types are not known, because its name came from a request. */
export type AnyRow<Target, Node = MergedNode> = CommandRow<Target, unknown, unknown, Node>;

/** The type of one argument. */
export interface Check<T> {
  accepts(value: unknown): value is T;
}

export type Checks = Readonly<Record<string, Check<unknown>>>;

type Checked<C> = C extends Check<infer T> ? T : never;

/** The arguments that pass these checks. */
export type CheckedArgs<C> = {
  readonly [K in keyof C as undefined extends Checked<C[K]> ? never : K]: Checked<C[K]>;
} & {
  readonly [K in keyof C as undefined extends Checked<C[K]> ? K : never]?: Checked<C[K]>;
};

/** A row as it is written, so that the types of its arguments and its answer are inferred. */
export interface RowSpec<Target, C, Result, Node = MergedNode>
  extends Omit<CommandRow<Target, CheckedArgs<C>, Result, Node>, "arguments" | "writes" | "listField"> {
  readonly arguments: C;
}

export type ReadRow<Args, Result> = CommandRow<NodeReader, Args, Result> & { readonly writes: false };
export type WriteRow<Args, Result> = CommandRow<NodeWriter, Args, Result> & { readonly writes: true };

export function reads<C extends Checks, Result>(row: RowSpec<NodeReader, C, Result>): ReadRow<CheckedArgs<C>, Result> {
  return { ...row, writes: false };
}

export function writes<C extends Checks, Result>(
  row: RowSpec<NodeWriter, C, Result>,
): WriteRow<CheckedArgs<C>, Result> {
  return { ...row, writes: true };
}

export const text: Check<string> = { accepts: (value) => typeof value === "string" };

export const naturalNumber: Check<number> = {
  accepts: (value): value is number => Number.isSafeInteger(value) && (value as number) >= 0,
};

/** An option that is either on, or absent. */
export const flag: Check<true | undefined> = { accepts: (value) => value === undefined || value === true };

export function listOf<T>(item: Check<T>): Check<readonly T[]> {
  return { accepts: (value): value is readonly T[] => Array.isArray(value) && value.every(item.accepts) };
}

export function optional<T>(check: Check<T>): Check<T | undefined> {
  return { accepts: (value): value is T | undefined => value === undefined || check.accepts(value) };
}

/** For an argument that the command checks itself, or in which no value can do harm. */
export function unchecked<T>(): Check<T> {
  return { accepts: (_value): _value is T => true };
}

/** The row of the command that a request names. The request may be any JSON value. */
export function findRow<Row>(table: Readonly<Record<string, Row>>, request: unknown): Row | undefined {
  const name = (request as { readonly command?: unknown } | null | undefined)?.command;
  return typeof name === "string" && Object.hasOwn(table, name) ? table[name] : undefined;
}

const useSameVersion = "Use the same version of maceken as the node.";

/** Errors: MK_USAGE, with `remedy`. */
export function validate(row: Pick<AnyRow<never>, "arguments" | "isValid">, request: unknown, remedy?: string): void {
  const given = request as Readonly<Record<string, unknown>>;
  const hasRightTypes = Object.entries(row.arguments).every(([name, check]) => check.accepts(given[name]));
  if (!hasRightTypes || row.isValid?.(request) === false) throw invalidRequest(remedy);
}

export function invalidRequest(remedy: string = useSameVersion): MaceKenError {
  return new MaceKenError("MK_USAGE", "the request has a part of the wrong type", { remedy });
}

export function unknownCommand(): MaceKenError {
  return new MaceKenError("MK_USAGE", unknownCommandText, { remedy: useSameVersion });
}
