/**
 * Reads a node into tables: one for each kind, one with a single row for each named service, and `keys` for the keys without a kind.
 * Only one part is in memory at a time, and of its sleeping keys only one.
 */
import { setFlagsFromString } from "node:v8";
import { MaceKenError } from "../../base/error.ts";
import { partOfName } from "../../base/part.ts";
import { formatName, formatPath, keyOfName } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { storedNamesOf, typedSegments } from "../../observe/format/typed-keys.ts";
import { pathRemedy, trySelectKeys } from "../../observe/state/typed-paths.ts";
import { type KindDefinition, Kinds, segmentsOfKey } from "../../service/kinds.ts";
import { maySleep } from "../../keys/view/key-view.ts";
import { inPart, type NodeLogs } from "../command/each-part.ts";
import type { TurnOrTime } from "../command/moment-option.ts";
import { statesOf } from "../command/node-states.ts";
import { CountProgress } from "../command/progress-line.ts";
import { SpooledTable, UniqueNames } from "./table.ts";

export interface TableRequest {
  readonly at: TurnOrTime | undefined;
  /** Where the rows wait. Without it, only the columns and the numbers of rows are found. */
  readonly spoolDirectory: string | undefined;
  /** Only this owner and the keys below it are read. It is written as an operator types it. */
  readonly owner?: string | undefined;
  /** Given the names of all tables, returns those to read. Default: all. */
  readonly choose?: (names: readonly string[]) => readonly string[];
  /** The names of the columns to read, in lower case. The tables may get some more. Default: all. */
  readonly columns?: ReadonlySet<string> | undefined;
}

export interface NodeTables {
  readonly tables: readonly SpooledTable[];
  /** The names of the tables that were not chosen too. */
  readonly names: readonly string[];
  /** How many of the rows are sleeping keys that an earlier version of the app has stored. */
  readonly outdatedCount: number;
}

const keysPerProgress = 256;

/** Errors: those of reading the node, MK_USAGE for an owner that it does not have, and MK_QUERY_FAILED for a row that is too long. */
export async function readTables(node: NodeLogs, request: TableRequest): Promise<NodeTables> {
  // The loaded state stays, so V8 would put the short-lived copies of sleeping keys into the old generation too, and let that grow fourfold.
  setFlagsFromString("--no-allocation-site-pretenuring");
  setFlagsFromString("--heap-growing-percent=50");
  const reader = new TableReader(request);
  const parts = request.owner === undefined ? node.parts : partsOfOwner(node, request.owner);
  using _ = reader.progress;
  let read = 0;
  for await (const { kernel, sorted } of statesOf({ ...node, parts }, request.at)) {
    try {
      reader.readPart(kernel.view);
    } catch (error) {
      throw inPart(parts[read]!.index, error);
    } finally {
      sorted.close();
    }
    read++;
  }
  const tables = [...reader.filled];
  if (request.owner !== undefined && tables.every(({ rowCount }) => rowCount === 0))
    throw new MaceKenError("MK_USAGE", `the node has no owner ${JSON.stringify(request.owner)}, or is erasing it`, {
      remedy: `\`maceken keys DIR\` lists the keys of the app. ${pathRemedy(reader.kinds, request.owner)}`,
    });
  return { tables, names: reader.names, outdatedCount: reader.outdatedCount };
}

/** An owner's keys are all in one part. Only the app knows whether a plain name is a key, or a named service in part 0. */
function partsOfOwner({ parts }: NodeLogs, owner: string): NodeLogs["parts"] {
  const own = partOfName(storedNamesOf(owner)[0] ?? "", parts.length);
  return parts.filter((_, index) => index === own || (index === 0 && typedSegments(owner).length === 1));
}

class TableReader {
  /** The tables that were asked for. */
  readonly filled = new Set<SpooledTable>();
  readonly progress = new CountProgress("sleeping keys read");
  outdatedCount = 0;
  /** Those of the last part that was read. */
  kinds = new Kinds();
  readonly #request: TableRequest;
  /** By the first name of the kind, the name of the service, or "" for the keys without a kind. */
  readonly #tables = new Map<string, SpooledTable>();
  readonly #names = new UniqueNames();
  #sleepersRead = 0;
  #sleeperCount = 0;

  constructor(request: TableRequest) {
    this.#request = request;
  }

  get names(): string[] {
    return Array.from(this.#tables.values(), ({ name }) => name);
  }

  readPart(part: KernelView): void {
    const { state, keys } = part;
    const { kinds } = keys;
    this.kinds = kinds;
    for (const { storedAs, name, path, params } of kinds.all.values()) this.#declare(storedAs, name, path, params);
    for (const name of state.services.keys()) this.#declare(name, name, undefined, ["service"]);
    const hasKeysWithoutKind = state.keyed !== undefined && (kinds.all.size === 0 || anyWithoutKind(part, kinds));
    if (hasKeysWithoutKind) this.#declare("", "keys", undefined, ["key"]);
    const { owner, choose } = this.#request;
    if (owner !== undefined) return this.#readPath(part, kinds, owner);
    const chosen = choose?.(this.names) ?? this.names;
    const isChosen = (id: string): boolean => chosen.includes(this.#tables.get(id)!.name);
    for (const [{ storedAs }, { asleep }] of keys.countByKind()) if (isChosen(storedAs)) this.#sleeperCount += asleep;
    for (const kind of kinds.all.values()) if (isChosen(kind.storedAs)) this.#readKind(part, kinds, kind);
    if (hasKeysWithoutKind && isChosen("")) this.#readKind(part, kinds, undefined);
    for (const [name, service] of state.services) if (isChosen(name)) addRow(this.#fill(name), name, [name], service);
  }

  #declare(id: string, name: string, path: string | undefined, params: readonly string[]): void {
    if (this.#tables.has(id)) return;
    const { spoolDirectory, columns } = this.#request;
    this.#tables.set(id, new SpooledTable(this.#names.take(name), path, params, spoolDirectory, columns));
  }

  #fill(id: string): SpooledTable {
    const table = this.#tables.get(id)!;
    this.filled.add(table);
    return table;
  }

  #readKind({ state, keys }: KernelView, kinds: Kinds, kind: KindDefinition | undefined, prefix = ""): void {
    const table = this.#fill(kind?.storedAs ?? "");
    for (const key of keys.ofKind(kinds, kind, prefix)) {
      const { name, storedVersion } = key;
      addRow(table, name, paramsOf(kinds, name), key.readService(table.fieldFilter));
      if (storedVersion === undefined) continue;
      if (storedVersion !== state.version) this.outdatedCount++;
      this.#sleepersRead++;
      if (this.#sleepersRead % keysPerProgress === 0)
        this.progress.set(this.#sleepersRead, Math.max(this.#sleepersRead, this.#sleeperCount));
    }
  }

  /** The keys below an owner may exist without the owner's own key. A whole kind is not read, because it has the data of other owners. */
  #readPath(part: KernelView, kinds: Kinds, typed: string): void {
    const [name = ""] = storedNamesOf(typed, kinds);
    this.#readService(part, kinds, name);
    // The key of a kind with `wasUnnamed` may be typed without its kind.
    const key = typedSegments(typed).length > 1 ? undefined : kinds.keyOf(name);
    const selection = trySelectKeys(kinds, key === undefined ? typed : formatPath(segmentsOfKey(key)));
    if (selection === undefined) return;
    const top = selection.owner ?? selection.name;
    if (top === undefined || part.keys.isErasing(top)) return;
    for (const { kind, prefix } of selection.ranges) this.#readKind(part, kinds, kinds.find(kind), prefix);
  }

  #readService({ state, keys }: KernelView, kinds: Kinds, name: string): void {
    const named = state.services.get(name);
    if (named !== undefined) return addRow(this.#fill(name), name, [name], named);
    const key = kinds.keyOf(name);
    if (key?.kind.owner !== undefined)
      throw new MaceKenError("MK_USAGE", `${JSON.stringify(formatName(name))} is not an owner, but a key below one`, {
        remedy: `Give --owner a key of ${key.kind.owner.path}. \`maceken inspect\` shows a single key.`,
      });
    if (keys.isErasing(name)) return;
    const own = keys.read(name);
    const table = own === undefined && key === undefined ? undefined : this.#fill(key?.kind.storedAs ?? "");
    if (own !== undefined) addRow(table!, name, paramsOf(kinds, name), own.service);
    if (own?.storedVersion !== undefined && own.storedVersion !== state.version) this.outdatedCount++;
  }
}

function anyWithoutKind({ state }: KernelView, kinds: Kinds): boolean {
  if (kinds.unnamed !== undefined) return false;
  for (const name of state.keyed!.keys()) if (kinds.keyOf(name) === undefined) return true;
  return maySleep(state, "");
}

function paramsOf(kinds: Kinds, name: string): readonly string[] {
  return kinds.keyOf(name)?.params ?? [keyOfName(name) ?? name];
}

function addRow(table: SpooledTable, name: string, params: readonly string[], service: object): void {
  try {
    table.add(params, service);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new MaceKenError("MK_QUERY_FAILED", `${formatName(name)} is too large for one row`, {
      remedy: "Write its items one by one with `maceken query DIR EXPRESSION --json`.",
      cause: error,
    });
  }
}
