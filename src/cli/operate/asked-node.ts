/**
 * The node that a command is about, with or without parts (shards): asks each part, merges their answers as the
 * command's row in node/operators/command-table.ts says, and finds the part that an ID such as `3/17` means. A part
 * that fails does not end the command: it is named on stderr, and the exit code says that the result is incomplete.
 */
import { MaceKenError } from "../../base/error.ts";
import { visibleText } from "../../base/visible-text.ts";
import { askParts } from "../../node/parts/ask-parts.ts";
import type { AnyRow } from "../../node/operators/command-row.ts";
import {
  type CommandAnswer,
  type CommandArgs,
  type CommandName,
  commandTable,
  type ControlRequest,
  type ReadCommand,
  type WriteCommand,
} from "../../node/operators/command-table.ts";
import type { EntryId, InPart, SleeperCursor } from "../../node/operators/listing.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { type NodeInParts, type NodeLogs, type PartLog, throwInPart } from "../command/each-part.ts";
import { exitCode } from "../command/exit-codes.ts";
import { type CopyNeeds, withNode } from "../command/log-option.ts";
import { errorAsJson, printWarning } from "../command/output.ts";
import { usage, wholeNumber } from "../command/parse.ts";
import { CountProgress } from "../command/progress-line.ts";
import { ask, type LoadedState, type NodeAnswer, type Done, operate, type SendOrder } from "./ask.ts";
import type { WorkFilter } from "../../observe/state/work-filter.ts";
import { formatPartIndexes } from "../../observe/state/missing-parts.ts";

/** A part, or all of a node in one piece. */
export interface AskedPart {
  /** Undefined for a node in one piece. */
  readonly index: number | undefined;
  /** `timeoutMs`: for the answer of a process on this machine. */
  ask<T>(request: ControlRequest, app?: string, timeoutMs?: number): Promise<NodeAnswer<T>>;
  operate<T>(action: (order: SendOrder) => Promise<T>): Promise<Done<T>>;
}

/** An entry of a list. Each part counts its IDs by itself. */
export interface Numbered<Id extends EntryId = number> {
  readonly id: Id;
  readonly part?: number;
}

export function idText({ id, part }: Numbered<EntryId>): string | number {
  return part === undefined ? id : `${part}/${id}`;
}

/** A control socket takes 16 connections, and each copy of a log needs one to the database. */
const maxConcurrentParts = 8;

export interface ReadOptions {
  /** The parts to ask. Default: all. */
  readonly parts?: readonly AskedPart[];
  /** The app's module, which is loaded if a log has to be read. */
  readonly app?: string | undefined;
  /** Sends one request to a part, for a command that has its own timeouts. */
  readonly send?: (part: AskedPart, request: ControlRequest) => Promise<NodeAnswer<unknown>>;
}

interface ListOptions extends Pick<ReadOptions, "app"> {
  readonly filter?: WorkFilter | undefined;
}

export interface PartResult<T> extends NodeAnswer<T> {
  readonly index: number | undefined;
}

/** `answer` is the merged answer, and `running` says whether all parts that have answered are running. */
export interface MergedResult<T> extends Omit<NodeAnswer<T>, "holder" | "loaded"> {
  /** The answers before they were merged. A part that has failed is not among them. */
  readonly parts: readonly PartResult<T>[];
}

export class AskedNode {
  readonly parts: readonly AskedPart[];
  /** Undefined for a node in one piece. */
  readonly whole: NodeInParts | undefined;
  /** By index: why a part is missing in the result. */
  readonly failures = new Map<number, MaceKenError>();

  constructor(parts: readonly AskedPart[], whole?: NodeInParts) {
    this.parts = parts;
    this.whole = whole;
  }

  /** Runs a command that only reads. Of a listing, it reads all pages. `args` may differ from part to part. */
  async read<N extends ReadCommand>(
    command: N,
    args: CommandArgs<N> | ((part: AskedPart) => CommandArgs<N>),
    { parts = this.parts, app, send = (part, request) => part.ask(request, app) }: ReadOptions = {},
  ): Promise<MergedResult<CommandAnswer<N>>> {
    const argsFor = (part: AskedPart): CommandArgs<N> => (typeof args === "function" ? args(part) : args);
    const results = await this.each(async (part): Promise<PartResult<CommandAnswer<N>>> => {
      let last: NodeAnswer<unknown> | undefined;
      const answer = await readAllPages(command, argsFor(part), async (request) => {
        last = await send(part, request);
        return last.answer;
      });
      return { ...last!, answer, index: part.index };
    }, parts);
    return {
      answer: await this.#merge(command, argsFor(parts[0]!), results),
      running: results.every(({ running }) => running),
      unknownClasses: [...new Set(results.flatMap(({ unknownClasses }) => unknownClasses))],
      parts: results,
    };
  }

  /**
   * Gives each entry of a listing to `visit`, also those of sleeping keys (keys that are on disk and not in the heap),
   * and keeps none. They come in no order. An entry may come twice if its key wakes or falls asleep during the listing.
   * Returns the first page of each part, for its other fields.
   */
  async list<Entry extends { readonly id: EntryId }>(
    command: "timers ls" | "frames ls",
    visit: (entry: InPart<Entry>) => void,
    options: ListOptions = {},
  ): Promise<object[]> {
    using progress = new CountProgress("sleeping keys read");
    const totals = new Map<AskedPart, number>();
    let count = 0;
    return await this.each((part) => {
      const onPage = (sleepers: SleeperCursor): void => {
        count += sleepers.count;
        totals.set(part, sleepers.total);
        const total = totals.values().reduce((sum, each) => sum + each);
        progress.set(count, total);
      };
      const onEntry = (entry: Entry): void => visit(part.index === undefined ? entry : { ...entry, part: part.index });
      return listPart(part, command, options, onEntry, onPage);
    });
  }

  /**
   * Runs a command that writes, and merges the parts' answers. `action` sends one part its requests, and returns their
   * combined answer.
   */
  async write<N extends WriteCommand>(
    command: N,
    action: (order: SendOrder, part: AskedPart) => Promise<CommandAnswer<N>>,
    parts = this.parts,
  ): Promise<Done<CommandAnswer<N>>> {
    const { result, running } = await this.operate(
      async (order, part) => ({ index: part.index, answer: await action(order, part) }),
      parts,
    );
    return { result: await this.#merge(command, {}, result), running };
  }

  /** Changes one part after the other. `running` says whether all of these parts are running. */
  async operate<T>(action: (order: SendOrder, part: AskedPart) => Promise<T>, parts = this.parts): Promise<Done<T[]>> {
    const all = await this.each((part) => part.operate((order) => action(order, part)), parts, 1);
    return { result: all.map(({ result }) => result), running: all.every(({ running }) => running) };
  }

  async #merge<T>(
    command: CommandName,
    args: unknown,
    results: readonly Pick<PartResult<T>, "index" | "answer">[],
  ): Promise<T> {
    const row: AnyRow<never> = commandTable[command];
    if (this.whole === undefined || row.merge === undefined) return results[0]!.answer;
    const answers = results.map(({ index, answer }) => ({ part: index!, answer }));
    return (await row.merge(answers, args, { name: this.whole.name, count: this.parts.length })) as T;
  }

  /** Returns the results of the parts that have one, in their order. Throws if none has, and for a mistake of the operator. */
  async each<T>(
    action: (part: AskedPart) => Promise<T>,
    parts = this.parts,
    concurrency = maxConcurrentParts,
  ): Promise<T[]> {
    // A part that has failed before would only be waited for again.
    const asked = parts.filter(({ index }) => index === undefined || !this.failures.has(index));
    const isFatal = ({ code }: MaceKenError, hasAnswers: boolean): boolean => {
      // Once an earlier part has been changed, the command has to go on and report that change.
      const hasChanged = concurrency === 1 && hasAnswers;
      return this.whole === undefined || (code === "MK_USAGE" && !hasChanged);
    };
    const askPart = (part: AskedPart): Promise<T> => action(part).catch(throwInPart(part.index));
    const results: T[] = [];
    for (const [i, result] of (await askParts(asked, askPart, { concurrency, isFatal })).entries()) {
      if (result instanceof MaceKenError) this.failures.set(asked[i]!.index!, result);
      else results.push(result);
    }
    if (parts.length > 0 && results.length === 0) throw this.failures.get(parts[0]!.index!)!;
    return results;
  }

  /**
   * Reads the IDs of a command line. An ID is a number, unless `isText` accepts it. Errors: MK_USAGE, also for an ID without its
   * part.
   */
  ids<Id extends EntryId = number>(
    command: CommandSpec,
    texts: readonly string[],
    min: number,
    isText?: (id: string) => boolean,
  ): ChosenIds<Id> {
    const { whole, parts } = this;
    const parse = (id: string): Id => (isText?.(id) === true ? id : wholeNumber(command, "ID", id, { min })) as Id;
    const all = texts.map((text): Numbered<Id> => {
      if (whole === undefined) return { id: parse(text) };
      const [, part, id] = (isText?.(text) === true ? /^(\d+)\/(.+)$/s : /^(\d+)\/(\d+)$/).exec(text) ?? [];
      if (part === undefined)
        throw usage(
          command,
          `each part of ${whole.name} has its own numbers, so an ID is PART/NUMBER as \`ls\` shows it, such as 1/17, not ${JSON.stringify(text)}`,
        );
      return {
        part: wholeNumber(command, "the part of an ID", part, { min: 0, max: parts.length - 1 }),
        id: parse(id!),
      };
    });
    const of = ({ index }: AskedPart): Id[] => all.filter(({ part }) => part === index).map(({ id }) => id);
    return {
      all,
      of,
      parts: all.length === 0 ? parts : parts.filter((part) => of(part).length > 0),
      has: (entry) => all.length === 0 || all.some(({ id, part }) => id === entry.id && part === entry.part),
    };
  }

  /** Call it before a change in several parts, so that a wrong ID changes none of them. `what`: the word for an entry. */
  assertListed(ids: ChosenIds<EntryId>, listed: readonly Numbered<EntryId>[], what: string): void {
    for (const error of this.failures.values()) throw error;
    const known = new Set(listed.map(idText));
    const wrong = ids.all.find((id) => !known.has(idText(id)));
    if (wrong !== undefined)
      throw new MaceKenError("MK_USAGE", `there is no ${what} ${idText(wrong)}; nothing was done`, {
        remedy: "The command's `ls` shows the IDs; an entry that has ended is no longer there.",
      });
  }

  /** Warns if a path names nothing. The command's result stands even if a part cannot tell. */
  async warnOfPath(path: string | undefined, needsOwner?: true): Promise<void> {
    if (path === undefined) return;
    const check = async (part: AskedPart): Promise<string | undefined> =>
      (await part.ask<CommandAnswer<"path check">>({ command: "path check", path, needsOwner })).answer.problem;
    const problems = await askParts(this.parts, check, { concurrency: maxConcurrentParts });
    if (problems.every((problem) => typeof problem === "string")) printWarning(problems[0]!);
  }

  /** Leaves out the IDs of parts that have failed. */
  inAnswered<Id extends EntryId>(ids: readonly Numbered<Id>[]): Numbered<Id>[] {
    return ids.filter(({ part }) => part === undefined || !this.failures.has(part));
  }

  /** Prints why parts are missing, and returns the exit code. */
  end(isJson: boolean): number {
    if (this.failures.size === 0) return exitCode.ok;
    const failed = [...this.failures].sort(([a], [b]) => a - b);
    const lines = failed.map(([part, error]) =>
      isJson
        ? JSON.stringify({ ...errorAsJson(error), part })
        : `${error.code}: ${error.message}\n  remedy: ${error.remedy}`,
    );
    const names = formatPartIndexes(failed.map(([part]) => part));
    if (!isJson) lines.unshift(`incomplete: this result lacks ${names} of ${this.whole!.name}`);
    process.stderr.write(visibleText(`${lines.join("\n")}\n`));
    return exitCode.incomplete;
  }
}

export interface ChosenIds<Id extends EntryId = number> {
  readonly all: readonly Numbered<Id>[];
  /** The parts that the IDs name; all parts if there are no IDs. */
  readonly parts: readonly AskedPart[];
  of(part: AskedPart): Id[];
  /** True for every entry if there are no IDs. */
  has(entry: Numbered<EntryId>): boolean;
}

async function listPart<Entry extends { readonly id: EntryId }>(
  part: AskedPart,
  command: "timers ls" | "frames ls",
  { app, filter }: ListOptions,
  visit: (entry: Entry) => void,
  onPage: (sleepers: SleeperCursor) => void,
): Promise<object> {
  const field = commandTable[command].listField!;
  let loaded: LoadedState | undefined;
  const send = async (request: ControlRequest): Promise<Readonly<Record<string, unknown>>> => {
    const result =
      loaded === undefined ? await part.ask(request, app) : { answer: await loaded.answer(request), loaded };
    loaded = result.loaded;
    return result.answer as Readonly<Record<string, unknown>>;
  };
  try {
    const first = (await readAllPages(command, { filter }, send)) as Readonly<Record<string, unknown>>;
    for (let page = first; ;) {
      for (const entry of page[field] as Entry[]) visit(entry);
      const sleepers = page["sleepers"] as SleeperCursor | undefined;
      if (sleepers === undefined) break;
      onPage(sleepers);
      page = await send({ command, filter, afterKey: sleepers.afterKey });
    }
    if (first["sleepers"] === undefined || loaded !== undefined) return first;
    // A key that has woken before the listing came to it is in the heap now.
    const listed = new Set((first[field] as Entry[]).map(({ id }) => id));
    const awake = (await readAllPages(command, { filter, awake: true }, send)) as Readonly<Record<string, unknown>>;
    for (const entry of awake[field] as Entry[]) if (!listed.has(entry.id)) visit(entry);
    return first;
  } finally {
    loaded?.close();
  }
}

/** Sends one request, or for a listing as many as it has pages. The answer then has the entries of all pages. */
export async function readAllPages<N extends ReadCommand>(
  command: N,
  args: CommandArgs<N>,
  send: (request: ControlRequest) => Promise<unknown>,
): Promise<CommandAnswer<N>> {
  const { listField } = commandTable[command];
  const request = { command, ...(args as object) } as ControlRequest;
  if (listField === undefined) return (await send(request)) as CommandAnswer<N>;
  const pages: (readonly { readonly id: EntryId }[])[] = [];
  let after: EntryId | undefined;
  for (;;) {
    const page = (await send({ ...request, after } as ControlRequest)) as Readonly<Record<string, unknown>>;
    const entries = page[listField] as (typeof pages)[number];
    pages.push(entries);
    if (page["more"] !== true) return { ...page, [listField]: pages.flat() } as CommandAnswer<N>;
    after = entries.at(-1)?.id ?? after;
  }
}

function partAt({ index, place }: PartLog): AskedPart {
  return {
    index,
    ask: (request, app, timeoutMs) => ask(place, request, app, timeoutMs),
    operate: (action) => operate(place, action),
  };
}

/** Makes a command's `run` from a function that gets the node which DIR and --log name, and may return an exit code. */
export function onNode(
  action: (input: CommandInput, node: AskedNode) => Promise<number | void>,
  needs: CopyNeeds = { fetchesOnDemand: true },
): CommandSpec["run"] {
  const run = async (input: CommandInput, { parts, log, whole }: NodeLogs): Promise<number> => {
    const names = parts.map(({ place }) => place);
    const asked =
      log === undefined
        ? parts.map(partAt)
        : await (await import("./database-parts.ts")).partsWithLog(log, names, needs);
    const node = new AskedNode(asked, whole);
    return Math.max((await action(input, node)) ?? exitCode.ok, node.end(input.flags["json"] === true));
  };
  return (input) => withNode(input, (logs) => run(input, logs), needs);
}
