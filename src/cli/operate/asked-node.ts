/**
 * The node that a command is about, in one piece or in parts: asks each part, joins their lists, and finds the part that an ID
 * such as `3/17` means. A part that fails does not end the command: it is named on stderr, and the exit code says that the result is incomplete.
 */
import { MaceKenError } from "../../base/error.ts";
import { visibleText } from "../../base/visible-text.ts";
import type { ControlRequest } from "../../node/operators/control-commands.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { inPart, type NodeInParts } from "../command/each-part.ts";
import { exitCode } from "../command/exit-codes.ts";
import { errorAsJson } from "../command/output.ts";
import { usage, wholeNumber } from "../command/parse.ts";
import { ask, type NodeAnswer, type Done, operate, type Order } from "./ask.ts";

/** A part, or all of a node in one piece. */
export interface AskedPart {
  /** Undefined for a node in one piece. */
  readonly index: number | undefined;
  /** `timeoutMs`: for the answer of a process on this machine. */
  ask<T>(request: ControlRequest, app?: string, timeoutMs?: number): Promise<NodeAnswer<T>>;
  operate<T>(action: (order: Order) => Promise<T>): Promise<Done<T>>;
}

/** An entry of a list. Each part counts its IDs by itself. */
export interface Numbered {
  readonly id: number;
  readonly part?: number;
}

export type InPart<T> = T & { readonly part?: number };

export function idText({ id, part }: Numbered): string | number {
  return part === undefined ? id : `${part}/${id}`;
}

/** A control socket takes 16 connections, and each copy of a log needs one to the database. */
const askedAtOnce = 8;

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

  /** The results of the parts that have one, in their order. Throws if none has, and for a mistake of the operator. */
  async each<T>(action: (part: AskedPart) => Promise<T>, parts = this.parts, atOnce = askedAtOnce): Promise<T[]> {
    const results: T[][] = parts.map(() => []);
    const waiting = parts.entries();
    const work = async (): Promise<void> => {
      for (const [i, part] of waiting)
        try {
          // It would only be waited for again.
          if (this.failures.has(part.index ?? -1)) continue;
          results[i]!.push(await action(part));
        } catch (error) {
          if (part.index === undefined || !(error instanceof MaceKenError)) throw error;
          // After a change in another part, the command has to report that change too.
          if (error.code === "MK_USAGE" && (atOnce > 1 || results.flat().length === 0)) throw inPart(part.index, error);
          this.failures.set(part.index, inPart(part.index, error));
        }
    };
    await Promise.all(Array.from({ length: atOnce }, work));
    if (parts.length > 0 && results.every(({ length }) => length === 0)) throw this.failures.get(parts[0]!.index!)!;
    return results.flat();
  }

  /** Changes one part after the other. `running`: whether all of them run. */
  async operate<T>(action: (order: Order, part: AskedPart) => Promise<T>, parts = this.parts): Promise<Done<T[]>> {
    const all = await this.each((part) => part.operate((order) => action(order, part)), parts, 1);
    return { result: all.map(({ result }) => result), running: all.every(({ running }) => running) };
  }

  /** All entries of a list that is read in pages, part by part. */
  async list<T extends Numbered>(
    page: (part: AskedPart, after: number) => Promise<readonly [entries: readonly T[], more: boolean]>,
    parts = this.parts,
  ): Promise<InPart<T>[]> {
    const lists = await this.each(async (part) => {
      const entries = await allPages((after) => page(part, after));
      return part.index === undefined ? entries : entries.map((entry) => ({ ...entry, part: part.index! }));
    }, parts);
    return lists.flat();
  }

  /** Reads the IDs of a command line. Errors: MK_USAGE, also for a number without its part. */
  ids(command: CommandSpec, texts: readonly string[], least: number): ChosenIds {
    const { whole, parts } = this;
    const all = texts.map((text): Numbered => {
      if (whole === undefined) return { id: wholeNumber(command, "ID", text, { least }) };
      const [, part, id] = /^(\d+)\/(\d+)$/.exec(text) ?? [];
      if (part === undefined)
        throw usage(
          command,
          `each part of ${whole.name} has its own numbers, so an ID is PART/NUMBER as \`ls\` shows it, such as 1/17, not ${JSON.stringify(text)}`,
        );
      return {
        part: wholeNumber(command, "the part of an ID", part, { least: 0, most: parts.length - 1 }),
        id: wholeNumber(command, "ID", id!, { least }),
      };
    });
    const of = ({ index }: AskedPart): number[] => all.filter(({ part }) => part === index).map(({ id }) => id);
    return {
      all,
      of,
      parts: all.length === 0 ? parts : parts.filter((part) => of(part).length > 0),
      has: (entry) => all.length === 0 || all.some(({ id, part }) => id === entry.id && part === entry.part),
    };
  }

  /** Call it before a change in several parts, so that a wrong ID changes none of them. `what`: the word for an entry. */
  demandListed(ids: ChosenIds, listed: readonly Numbered[], what: string): void {
    this.demandAll();
    const known = new Set(listed.map(idText));
    const wrong = ids.all.find((id) => !known.has(idText(id)));
    if (wrong !== undefined)
      throw new MaceKenError("MK_USAGE", `there is no ${what} ${idText(wrong)}; nothing was done`, {
        remedy: "The command's `ls` shows the IDs; an entry that has ended is no longer there.",
      });
  }

  /** Leaves out the IDs of parts that have failed. */
  inAnswered(ids: readonly Numbered[]): Numbered[] {
    return ids.filter(({ part }) => part === undefined || !this.failures.has(part));
  }

  /** For a result that is wrong without one of the parts. */
  demandAll(): void {
    for (const error of this.failures.values()) throw error;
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
    const names = `${failed.length === 1 ? "part" : "parts"} ${failed.map(([part]) => part).join(", ")}`;
    if (!isJson) lines.unshift(`incomplete: this result lacks ${names} of ${this.whole!.name}`);
    process.stderr.write(visibleText(`${lines.join("\n")}\n`));
    return exitCode.incomplete;
  }
}

export interface ChosenIds {
  readonly all: readonly Numbered[];
  /** Those that the IDs name; all if there are no IDs. */
  readonly parts: readonly AskedPart[];
  of(part: AskedPart): number[];
  /** True for every entry if there are no IDs. */
  has(entry: Numbered): boolean;
}

export async function allPages<T extends Numbered>(
  page: (after: number) => Promise<readonly [entries: readonly T[], more: boolean]>,
): Promise<T[]> {
  const pages: (readonly T[])[] = [];
  for (let after = 0; ; ) {
    const [entries, more] = await page(after);
    pages.push(entries);
    if (!more) return pages.flat();
    after = entries.at(-1)?.id ?? after;
  }
}

function partAt(directory: string, index?: number): AskedPart {
  return {
    index,
    ask: (request, app, timeoutMs) => ask(directory, request, app, timeoutMs),
    operate: (action) => operate(directory, action),
  };
}

/** The two ways to run a command that treats nodes with and without parts alike. */
export function onNode(
  action: (input: CommandInput, node: AskedNode) => Promise<void>,
): Required<Pick<CommandSpec, "run" | "runParts">> {
  const run = async (input: CommandInput, node: AskedNode): Promise<number> => {
    await action(input, node);
    return node.end(input.flags["json"] === true);
  };
  return {
    run: (input) => run(input, new AskedNode([partAt(input.arguments["DIR"]!)])),
    async runParts(input, whole) {
      const { log, places } = whole;
      const parts =
        log === undefined ? places.map(partAt) : await (await import("./database-parts.ts")).partsWithLog(log, places);
      return run(input, new AskedNode(parts, whole));
    },
  };
}
