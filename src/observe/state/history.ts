/** Reads the history of one key, in a running or a stopped node. It wakes no key. */
import { MaceKenError } from "../../base/error.ts";
import { takeFirst } from "../../base/first-items.ts";
import { formatName, formatPath } from "../../base/service-key.ts";
import { formatGiven } from "../../base/visible-text.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { segmentsOfKey } from "../../service/kinds.ts";
import {
  decodeTurn,
  type HistoryRow,
  type HistoryRowType,
  isKnownRow,
  rowFlag,
  rowLayouts,
  typeOfRow,
} from "../../turn/history/history-rows.ts";
import { HistoryRules } from "../../turn/history/history-rules.ts";
import { historyRange, positionOfTurn, turnInHistoryKey } from "../../turn/sorted/history-entries.ts";
import { spaceOf } from "../../turn/sorted/sleeper-format.ts";
import { historyOutlineOf } from "../../turn/state/code-outline.ts";
import { formatErrorText } from "../format/format-names.ts";
import { storedNamesOf } from "../format/typed-keys.ts";
import { LateHiding } from "../../turn/history/late-hiding.ts";
import { pathRemedy } from "./typed-paths.ts";
import { nameOfPart } from "../../base/part.ts";
import { openSteps, type OpenStep } from "./history-waits.ts";

export interface HistoryQuery {
  /** As an operator types it, or as it is stored. */
  readonly key: string;
  /** The number of turns. Default: 100. */
  readonly limit?: number | undefined;
  /** The `next` of an earlier answer. */
  readonly before?: string | undefined;
  /** Asks for the first turns at or after this node time, instead of the last ones. */
  readonly from?: number | undefined;
}

export interface KeyHistory {
  /** The oldest first. */
  readonly entries: readonly HistoryEntry[];
  readonly waiting: readonly HistoryWait[];
  /** Whether the node has every turn since the key's birth, on this page or another. */
  readonly isWhole: boolean;
  /** The cursor for the turns before these; null if there are none. */
  readonly next: string | null;
}

export interface HistoryWait {
  /** That of the step, or "operator" for a held call. */
  readonly name: string;
  readonly since: string | null;
  /** That of the step. */
  readonly id?: number;
  /** The address of a call, and the number and the node time under which it was last sent. */
  readonly to?: string;
  readonly call?: number;
  readonly sentAt?: number;
  /** Why the last try has failed, or why the step is held. */
  readonly error?: string;
}

/** `rowLayouts` says which type has which of the optional fields. */
export interface HistoryEntry {
  readonly at: string;
  readonly node: string;
  readonly key: string;
  readonly turn: number;
  readonly type: HistoryRowType | "version" | "restore";
  readonly id?: number;
  readonly name?: string;
  readonly args?: unknown;
  readonly from?: string;
  readonly user?: string;
  readonly to?: string;
  readonly value?: unknown;
  readonly error?: string;
  /** That of a Rejection. */
  readonly code?: string | number;
  readonly ms?: number;
  readonly try?: number;
  readonly isCut?: true;
  /**
   * In a message, its failures and its answer: the `id` that the call has for its sender. A result has it if the
   * message was sent again, because the callee then knows the call by this number.
   */
  readonly call?: number;
  readonly isDirect?: true;
}

export const defaultHistoryTurns = 100;

/** Whether the kind of this key has the option `history`. */
export function hasHistory({ keys }: Pick<KernelView, "keys">, name: string): boolean {
  return keys.kinds.kindOf(name)?.history !== undefined;
}

/** Errors: MK_USAGE, MK_LOG_DAMAGED. */
export function readHistory(kernel: KernelView, query: HistoryQuery): KeyHistory {
  const { turns, findWaits, ...rest } = readHistoryTurns(kernel, query);
  return { entries: turns.flatMap(({ entries }) => entries), waiting: findWaits(), ...rest };
}

interface HistoryTurns extends Omit<KeyHistory, "entries" | "waiting"> {
  findWaits(): HistoryWait[];
  /** A turn has no entries if only a later release knows its rows. */
  readonly turns: readonly { readonly at: number; readonly entries: readonly HistoryEntry[] }[];
}

/** Like `readHistory`, with the entries of each turn apart. */
export function readHistoryTurns(kernel: KernelView, query: HistoryQuery): HistoryTurns {
  const { limit = defaultHistoryTurns, before, from } = query;
  const name = requireKeyWithHistory(kernel, query.key);
  if (before !== undefined && !/^[0-9a-z]{11,21}$/.test(before))
    throw usage(`${formatGiven(before)} is not a cursor of a history`, "Pass the `next` of an earlier answer.");
  if (kernel.keys.isErasing(name)) return { turns: [], findWaits: () => [], isWhole: true, next: null };
  const whole = historyRange(name);
  const reverse = from === undefined;
  const below = before === undefined ? whole.below : whole.from + before;
  const range = { from: whole.from + positionOfTurn(from ?? 0, 0), below, reverse };
  const found = takeFirst(kernel.keys.scanHistories(range), limit + 1);
  const turns = reverse ? found.slice(0, limit).reverse() : found.slice(0, limit);
  const previous = reverse ? found[limit] : undefined;
  const naming = namingOf(kernel);
  const rules = new HistoryRules(kernel.keys.kinds, historyOutlineOf(kernel.state, kernel.options.app));
  const hiding = new LateHiding(rules, name, naming.node);
  let lastVersion = previous && decodeTurn(previous[1])[0];
  const { earlierRestores = [], restoredAt = Infinity } = kernel.state;
  const restores = [...earlierRestores, restoredAt].map(Math.floor);
  let lastAt = previous === undefined ? Infinity : turnInHistoryKey(previous[0]).at;
  const decoded = turns.map(([entryKey, value], index) => {
    const { at, turn } = turnInHistoryKey(entryKey);
    const [version, , rows] = decodeTurn(value);
    const common = { at: new Date(at).toISOString(), node: naming.node, key: naming.format(name), turn };
    // No key stores a restore, so it is shown between the turns around it.
    const restoresIn = (after: number, upTo: number): HistoryEntry[] =>
      restores
        .filter((time) => time > after && time <= upTo)
        .map((time) => ({ ...common, at: new Date(time).toISOString(), type: "restore" }));
    const entries = restoresIn(lastAt, at);
    lastAt = at;
    if (version !== (lastVersion ?? version)) entries.push({ ...common, type: "version", value: version });
    lastVersion = version;
    const known = rows.filter(isKnownRow);
    hiding.apply(known);
    for (const row of known) entries.push({ ...common, type: typeOfRow(row), ...fieldsOfRow(row, naming) });
    if (reverse && before === undefined && index === turns.length - 1)
      entries.push(...restoresIn(at, Number.MAX_VALUE));
    return { at, entries };
  });
  const next = previous === undefined ? null : turns[0]![0].slice(whole.from.length);
  const findWaits = (): HistoryWait[] => openSteps(kernel, name, hiding).map((step) => waitOf(step, naming));
  return { turns: decoded, findWaits, isWhole: isWhole(kernel, name), next };
}

function usage(message: string, remedy: string): MaceKenError {
  return new MaceKenError("MK_USAGE", message, { remedy });
}

function requireKeyWithHistory({ keys: { kinds }, options }: KernelView, typed: string): string {
  const name = storedNamesOf(typed, kinds).find((each) => kinds.keyOf(each) !== undefined);
  if (name === undefined)
    throw usage(
      `${formatGiven(typed)} is not the whole path of a key`,
      `Only the keys of the app have histories, and its named services have none. ${pathRemedy(kinds, typed)}`,
    );
  const { path, history } = kinds.kindOf(name)!;
  if (history === undefined)
    throw usage(
      `the kind ${path} does not have the option \`history\``,
      `Declare it as keyed("${path}", …, { history: "30 d" }). Its turns are recorded from then on.`,
    );
  if (options.sorted === undefined)
    throw usage("a node without a log does not follow the option `history`", "Give the node a data directory.");
  return kinds.storedName(name);
}

interface Naming {
  /** The name of the whole node, also in a part. */
  readonly node: string;
  /** Formats the stored name of one of its services, with the present names of kinds. */
  format(name: string): string;
}

function namingOf({ keys: { kinds }, options, state }: KernelView): Naming {
  return {
    node: options.name.slice(0, options.name.length - nameOfPart("", state.part?.index ?? 0).length),
    format(name) {
      const key = kinds.keyOf(name);
      return key === undefined ? formatName(name) : formatPath(segmentsOfKey(key));
    },
  };
}

function fieldsOfRow(row: HistoryRow, naming: Naming): Partial<HistoryEntry> {
  const [head, ...values] = row;
  const { fields, content } = rowLayouts[typeOfRow(row)];
  const entry: Record<string, unknown> = {};
  for (const [at, field] of fields.entries()) if (values[at] !== null) entry[field] = values[at];
  if (values.length > fields.length) entry[head & rowFlag.error ? "error" : content] = values.at(-1);
  if (values.length > fields.length + 1) entry["code"] = values.at(-2);
  if (head & rowFlag.cut) entry["isCut"] = true;
  if (head & rowFlag.direct) entry["isDirect"] = true;
  const { from, to, error } = entry as Partial<HistoryEntry>;
  if (error !== undefined) entry["error"] = formatErrorText(error);
  if (from?.startsWith("/")) entry["from"] = naming.format(from.slice(1));
  return to === undefined ? entry : { ...entry, to: formatAddress(to, naming) };
}

/** An address without a node is one of this node. */
function formatAddress(address: string, { node, format }: Naming): string {
  const [service, peer = node] = address.split("/").reverse() as [string, string?];
  return `${peer}/${peer === node ? format(service) : formatName(service)}`;
}

/** A history is whole if it begins with the key's birth, and its kind has had the option ever since. */
function isWhole({ keys, state }: KernelView, name: string): boolean {
  const [first] = keys.scanHistories(historyRange(name));
  if (first === undefined) return !keys.has(name);
  const [entryKey, value] = first;
  const { recordedSince = Infinity } = state.keyHistories!.get(spaceOf(name))!;
  return value.length > 0 && decodeTurn(value)[1] === 1 && turnInHistoryKey(entryKey).at >= Math.floor(recordedSince);
}

function waitOf({ id, name, at, to, lastCall = id, sentAt = at, error }: OpenStep, naming: Naming): HistoryWait {
  return {
    name,
    since: at === undefined ? null : new Date(at).toISOString(),
    id,
    ...(to && { to: formatAddress(to, naming), call: lastCall, sentAt: Math.floor(sentAt ?? 0) }),
    ...(error !== undefined && { error: formatErrorText(error) }),
  };
}
