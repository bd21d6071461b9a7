/**
 * What `calls`, `dead` and `timers` have in common: the options that choose many entries, and cancelling in batches.
 */
import { visibleLine } from "../../base/visible-text.ts";
import type { CancelAnswer } from "../../node/operators/cancel-commands.ts";
import type { EntryId } from "../../node/operators/listing.ts";
import { formatNames } from "../../observe/format/format-names.ts";
import { typedSegments } from "../../observe/format/typed-keys.ts";
import type { WorkFilter } from "../../observe/state/work-filter.ts";
import type { CommandInput, CommandSpec, OptionSpec } from "../command/command.ts";
import { countText, print, printReport, printWarning } from "../command/output.ts";
import { numberIn, usage } from "../command/parse.ts";
import { CountProgress } from "../command/progress-line.ts";
import { runningField, type SendOrder } from "./ask.ts";
import { type AskedNode, type AskedPart, idText, type Numbered } from "./asked-node.ts";

export const filterOptions: Readonly<Record<"service" | "method" | "dry-run", OptionSpec>> = {
  service: {
    type: "string",
    value: "NAME",
    help: "only those of this service, or of a path as in `maceken keys`: tickets, orgs/acme, orgs/acme/tickets",
  },
  method: { type: "string", value: "NAME", help: "only those of this method" },
  "dry-run": { type: "boolean", help: "list what the action would take, as ls does, and change nothing" },
};

/** Undefined if no option of a filter is given. Errors: MK_USAGE. */
export function filterOf(command: CommandSpec, input: CommandInput): WorkFilter | undefined {
  const { values, numbers, lists } = input;
  const { method, code, name } = values;
  const service = serviceOf(input);
  const seconds = numbers["older-than"];
  const filter = { service, method, code, name, olderThanMs: seconds && Math.round(seconds * 1_000) };
  if (Object.values(filter).every((value) => value === undefined)) return undefined;
  for (const [option, value] of Object.entries(filter)) if (value === "") throw usage(command, `--${option} is empty`);
  if ((lists["ID"] ?? []).length > 0) throw usage(command, "IDs and filters exclude each other");
  if (numberIn(values["older-than"] ?? "") > 0)
    throw usage(command, `--older-than ${seconds} has no unit; write ${seconds}s for seconds, or ${seconds}d for days`);
  return filter;
}

/** `orgs/` is what remains of `orgs/$ORG` without the variable, so an action that changes something takes it literally. */
function serviceOf({ values: { service }, arguments: { ACTION: action } }: CommandInput): string | undefined {
  const lacksParameter = service?.endsWith("/") === true && typedSegments(service.slice(0, -1)).length % 2 === 1;
  if (!lacksParameter || action === "ls") return service;
  printWarning(`--service ${visibleLine(service)} lacks a key; for all keys of that kind, leave out the last slash`);
  return JSON.stringify(service);
}

/** It goes to stderr, so that stdout has the same list as after `ls`. */
export function noteDryRun(count: number, noun: string, done: string): void {
  process.stderr.write(`dry run: ${countText(count, noun)} would be ${done}\n`);
}

export function idsText(entries: readonly Numbered<EntryId>[]): string {
  return formatNames(entries.map(idText).join(", "));
}

export interface CancelTarget extends Numbered<EntryId> {
  /** An ID that also finds the entry after its key has fallen asleep. */
  readonly idInKey?: string | undefined;
}

export function idsOfCall({ id, idInKey }: CancelTarget): EntryId[] {
  return typeof id === "number" && idInKey !== undefined ? [id, idInKey] : [id];
}

export interface CancelResult {
  readonly cancelled: readonly CancelTarget[];
  readonly ended: readonly CancelTarget[];
  /** The messages that cancelled calls waited for. */
  readonly leftRunning: readonly string[];
  readonly running: boolean;
}

/** A request to a node is limited to 64 KiB, and a character may need three bytes. */
const maxIdCharacters = 20_000;

/** `idsOf` returns the IDs to try for an entry, one after the other. `send` makes one request. */
export async function cancelAll<Id extends EntryId>(
  node: AskedNode,
  targets: readonly CancelTarget[],
  idsOf: (target: CancelTarget) => readonly Id[],
  send: (order: SendOrder, ids: readonly Id[], targetAt: (i: number) => CancelTarget) => Promise<CancelAnswer>,
): Promise<CancelResult> {
  const cancelled: CancelTarget[] = [];
  const ended: CancelTarget[] = [];
  const leftRunning = new Set<string>();
  const progress = new CountProgress("done");
  const cancelInPart = async (order: SendOrder, { index }: AskedPart): Promise<void> => {
    const queue = targets.filter(({ part }) => part === index).map((target) => ({ target, ids: idsOf(target) }));
    for (let at = 0; at < queue.length;) {
      const batch: Id[] = [];
      for (let length = 0; length < maxIdCharacters && at + batch.length < queue.length;) {
        batch.push(queue[at + batch.length]!.ids[0]!);
        length += JSON.stringify(batch.at(-1)).length + 1;
      }
      const answer = await send(order, batch, (i) => queue[at + i]!.target);
      for (const message of answer.leftRunning ?? []) leftRunning.add(message);
      for (const isCancelled of answer.results) {
        const { target, ids } = queue[at]!;
        at++;
        if (isCancelled) cancelled.push(target);
        else if (ids.length > 1) queue.push({ target, ids: ids.slice(1) });
        else ended.push(target);
      }
      progress.set(cancelled.length + ended.length, targets.length);
    }
  };
  const parts = node.parts.filter(({ index }) => targets.some(({ part }) => part === index));
  const { running } = await node.operate(cancelInPart, parts).finally(progress.clear);
  // A stopped part that has failed has written nothing.
  return {
    cancelled: node.inAnswered(cancelled),
    ended: node.inAnswered(ended),
    leftRunning: [...leftRunning],
    running,
  };
}

/** `text` is the line for people, to which the number of the entries that had ended is added. */
export async function printCancelled(
  node: AskedNode,
  result: CancelResult,
  text: string,
  isJson: boolean,
): Promise<void> {
  const { cancelled, ended, leftRunning, running } = result;
  if (!isJson) {
    await print(`${text}${endedText(ended.length)}\n`);
    const lines = formatNames(leftRunning.map((message) => `  ${visibleLine(message)}\n`).join(""));
    // This goes to stderr, so that stdout has only the line that scripts know.
    if (lines !== "")
      process.stderr.write(`these messages go on, because a cancellation does not reach them:\n${lines}`);
    return;
  }
  return printReport({
    cancelled: cancelled.map(({ id }) => id),
    ...(node.whole !== undefined && { parts: cancelled.map(({ part }) => part) }),
    ...(ended.length > 0 && { ended: ended.map(idText) }),
    ...(leftRunning.length > 0 && { leftRunning }),
    ...runningField(running),
  });
}

export function endedText(count: number): string {
  return count === 0 ? "" : `; ${count.toLocaleString("en")} had ended or gone on meanwhile`;
}
