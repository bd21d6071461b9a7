/**
 * Finds a part of a node's state by its path: `bank`, `bank.accounts`, `auction.lots["x"].bids[0]`, `bank.#secret`.
 * Reads the heap between turns and changes nothing. Brackets hold the key of a Map, a property, or a position in an
 * array or Set.
 */
import { visibleLine } from "../../base/visible-text.ts";
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import { didYouMean, nearestName } from "../../base/near-names.ts";
import { heapToMeasure } from "../../heap/heap.ts";
import { entryCountOf } from "../../heap/objects/key-counts.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { firstKeys, type KeyContent, type KeyView } from "../../keys/view/key-view.ts";
import { fieldText } from "../format/field-text.ts";
import { formatName } from "../../base/service-key.ts";
import { serviceTextsIn, storedNamesOf } from "../format/typed-keys.ts";
import type { PendingReport } from "./pending.ts";
import { formatValue } from "../format/print-view.ts";
import {
  classNameOf,
  defaultBounds,
  lazyFieldsOf,
  viewOf,
  type Sized,
  type View,
  type ViewBounds,
} from "../format/view.ts";
import { ImageMeter } from "../../heap/images/image-meter.ts";
import type { SleepFigures } from "../format/sleep-lines.ts";
import { pendingOfKey, pendingOfNode } from "./key-reports.ts";
import { hasService } from "./typed-paths.ts";

export interface Inspection {
  /** The path as requested; empty for the list of services. */
  readonly path: string;
  readonly view: View;
  /** The service that the path begins with; only in a node with parts. */
  readonly service?: string;
  /**
   * True if the view says how many objects and bytes each part has, false if there were too many to count. Absent if
   * not measured.
   */
  readonly measured?: boolean;
  /** Timers and other pending work; only with the list of services, and for a whole key of a node whose keys can sleep. */
  readonly pending?: PendingReport;
  /** Only in a sleeping key, which is shown as it was stored: the version of the app that stored it, if that is not the present one. */
  readonly asleep?: { readonly version?: number };
  /** Only with the list of services. */
  readonly sleep?: SleepFigures;
}

export type Inspected = Pick<KernelView, "state" | "keys">;

export interface Measuring {
  readonly heap: KernelView["heap"];
  /** Measuring stops after this many objects, so that it does not block a running node for long. */
  readonly maxObjects: number;
}

/** A path that begins with the stored name of this service, even if another service's name fits more of it. */
export interface ExactPath {
  readonly service: string;
  readonly path: string;
}

/**
 * Without a path: the services, one level deep, and what is pending if that is wanted. About `maxKeys` sleeping keys may be read for one list.
 * Errors: MK_PATH_UNKNOWN.
 */
export function inspectState(
  node: Inspected,
  asked: string | ExactPath,
  bounds: Partial<ViewBounds> = {},
  measuring?: Measuring,
  withPending = true,
  maxKeys = 0,
): Inspection {
  const { state, keys } = node;
  const path = typeof asked === "string" ? asked : asked.path;
  const all = { ...defaultBounds, ...bounds };
  if (path === "") {
    const listed = listServices(node, { ...all, depth: bounds.depth ?? 1 }, measuring, maxKeys);
    return withPending ? { ...listed, pending: pendingOfNode(node, all.items, maxKeys) } : listed;
  }
  const start = typeof asked === "string" ? serviceIn(path, node) : exactStart(asked, node);
  const inspect = (): Inspection => {
    const key = keys.read(start.service, { isMeasured: true });
    const inspection = inspectService(key?.service ?? state.services.get(start.service), start, path, all, measuring);
    if (key === undefined) return inspection;
    const version = key.storedVersion;
    const canSleep = state.kinds !== undefined || state.sleep !== undefined;
    return {
      ...inspection,
      ...(withPending && canSleep && start.length === path.length && { pending: pendingOfKey(keys, key, all.items) }),
      ...(version !== undefined && { asleep: version === state.version ? {} : { version } }),
    };
  };
  if (state.part === undefined) return inspect();
  const { service } = start;
  // Another part may have a service whose name fits better.
  try {
    return { ...inspect(), service };
  } catch (error) {
    if (!(error instanceof MaceKenError) || error.code !== "MK_PATH_UNKNOWN") throw error;
    throw new MaceKenError("MK_PATH_UNKNOWN", error.message, { details: { ...(error.details as object), service } });
  }
}

/** The named services come first, then the keys. */
function listServices(
  { state, keys }: Inspected,
  bounds: ViewBounds,
  measuring: Measuring | undefined,
  maxKeys: number,
): Inspection {
  const sizes = new Map<object, Sized>();
  const { items, skip = 0 } = bounds;
  const { keyed = new Map<string, object>(), services } = state;
  const named = [...services].slice(skip);
  const page = pageOfKeys(keys, Math.max(0, skip - services.size), items - named.length, maxKeys);
  const shown = [...named, ...page.map(({ name, service }) => [name, service] as const)];
  const fields = shown.map(([name, service]): [string, View] => [
    name,
    viewOf(service, { ...bounds, skip: 0 }, name, sizes),
  ]);
  const size = services.size + keys.totals().keys;
  const more = size - skip - fields.length;
  const view: View = { $: "object", size, fields, ...(more > 0 ? { more } : {}) };
  const copies = page.filter(({ storedVersion }) => storedVersion !== undefined);
  const roots = [...[services, keyed].filter((table) => table.size > 0), ...copies.map(({ service }) => service)];
  return { path: "", view, ...(measuring && { measured: measureChildren(measuring, roots, sizes) }) };
}

function pageOfKeys(keys: KeyView, skip: number, count: number, maxKeys: number): KeyContent[] {
  const page: KeyContent[] = [];
  if (count <= 0) return page;
  // `count` small keys always fit this limit, so it only ends a page of large sleeping keys.
  for (const key of firstKeys(Iterator.from(keys.all()).drop(skip), count + maxKeys)) {
    page.push(key.read({ isMeasured: true }));
    if (page.length === count) break;
  }
  return page;
}

/** The beginning of a path: the stored name of a service, and the length of the text that names it. */
interface PathStart {
  readonly service: string;
  readonly length: number;
}

function inspectService(
  root: object | undefined,
  { service, length }: PathStart,
  path: string,
  bounds: ViewBounds,
  measuring: Measuring | undefined,
): Inspection {
  const sizes = new Map<object, Sized>();
  let value: unknown = root;
  let at = service;
  for (const step of parseSteps(path, length)) {
    const found = child(value, step.key);
    if (found === undefined) throw unknownStep(at, step, value);
    value = found.value;
    at += step.text;
  }
  const view = viewOf(value, bounds, at, sizes);
  if (measuring === undefined || typeof value !== "object" || value === null) return { path, view };
  return { path, view, measured: measureChildren(measuring, [value], sizes) };
}

interface Step {
  readonly key: string | number;
  /** As it was written, for messages. */
  readonly text: string;
}

const stepPattern = /\.(#?[\p{ID_Start}$_][\p{ID_Continue}$]*)|\[(\d+)\]|\[("(?:[^"\\]|\\.)*")\]|\['([^']*)'\]/uy;

/** A node may have a million keys, so only this many names are compared with a mistyped one, and fewer are listed. */
const maxNamed = 1_000;
const maxListed = 50;

function exactStart({ service, path }: ExactPath, node: Inspected): PathStart {
  if (path.startsWith(service) && hasService(node, service)) return { service, length: service.length };
  const message = `there is no service ${JSON.stringify(formatName(service))} with this path`;
  throw new MaceKenError("MK_PATH_UNKNOWN", message, { details: { near: null } });
}

/** The service that a typed path begins with. Names of services may contain dots, so the longest one that fits is meant. */
function serviceIn(path: string, node: Inspected): PathStart {
  const { state, keys } = node;
  const { kinds } = keys;
  for (const text of serviceTextsIn(path)) {
    const service = storedNamesOf(text, kinds).find((name) => hasService(node, name));
    if (service !== undefined) return { service, length: text.length };
  }
  const names = [...state.services.keys()].slice(0, maxNamed).map((name) => formatName(name));
  for (const { name } of firstKeys(keys.all(), maxNamed - names.length)) names.push(formatName(name));
  const asked = path.split(/\.(?!-)|\[/, 1)[0]!;
  const near = nearestName(asked, names);
  const known =
    names.length > maxListed || keys.asleep.count() > names.length
      ? "`maceken keys DIR` lists the keys"
      : `there ${names.length === 1 ? "is" : "are"} ${names.join(", ") || "none"}`;
  throw new MaceKenError(
    "MK_PATH_UNKNOWN",
    `there is no service ${JSON.stringify(asked)}${didYouMean(near)}; ${known}`,
    { details: { near: near ?? null } },
  );
}

function parseSteps(path: string, from: number): Step[] {
  const steps: Step[] = [];
  stepPattern.lastIndex = from;
  for (let at = from; at < path.length; at = stepPattern.lastIndex) {
    const found = stepPattern.exec(path);
    if (found === null)
      throw new MaceKenError(
        "MK_PATH_UNKNOWN",
        `${JSON.stringify(path)} cannot be read at ${JSON.stringify(path.slice(at, at + 20))}`,
      );
    const [text, name, index, quoted, single] = found;
    steps.push({
      text,
      key: name ?? (index !== undefined ? Number(index) : quoted !== undefined ? unquote(quoted, path) : single!),
    });
  }
  return steps;
}

function unquote(text: string, path: string): string {
  const key = unlessThrown(SyntaxError, () => JSON.parse(text) as string);
  if (key !== undefined) return key;
  throw new MaceKenError("MK_PATH_UNKNOWN", `${JSON.stringify(path)} has an invalid key: ${text}`);
}

/** The keys of a Map that a step of a path may mean: a text, a number or a bigint. */
function mapKeysFor(step: string | number): unknown[] {
  const text = String(step);
  const keys: unknown[] = [step, text];
  if (text === "NaN" || (text.trim() !== "" && !Number.isNaN(Number(text)))) keys.push(Number(text));
  if (/^-?\d+$/.test(text)) keys.push(BigInt(text));
  return keys;
}

function child(value: unknown, key: string | number): { readonly value: unknown } | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  if (value instanceof Map) {
    const map = value as Map<unknown, unknown>;
    for (const candidate of mapKeysFor(key))
      if (Map.prototype.has.call(map, candidate)) return { value: Map.prototype.get.call(map, candidate) };
  }
  if (value instanceof Set && typeof key === "number") {
    const item = [...Set.prototype.values.call(value)][key];
    return item === undefined ? undefined : { value: item };
  }
  for (const [name, field] of lazyFieldsOf(value).each()) if (name === String(key)) return { value: field };
  return undefined;
}

function unknownStep(at: string, step: Step, value: unknown): MaceKenError {
  const near = nearestName(String(step.key), namesIn(value));
  const said = near === undefined ? undefined : value instanceof Map ? `[${JSON.stringify(near)}]` : fieldText(near);
  return new MaceKenError("MK_PATH_UNKNOWN", `${at} has no ${step.text}${didYouMean(said)}${hint(value)}`, {
    details: { at, near: said === undefined ? null : at + said },
  });
}

function* namesIn(value: unknown): Iterable<string> {
  if (typeof value !== "object" || value === null || value instanceof Set) return;
  if (value instanceof Map) {
    for (const key of Map.prototype.keys.call(value)) if (typeof key === "string") yield key;
  } else for (const [name] of lazyFieldsOf(value).each()) yield name;
}

function hint(value: unknown): string {
  if (typeof value !== "object" || value === null) return `; it is ${formatValue(value).slice(0, 60)}`;
  if (value instanceof Map) return `; it is a Map of ${value.size} entries`;
  if (value instanceof Set) return `; it is a Set of ${value.size} values`;
  if (Array.isArray(value)) return `; it is an array of ${value.length}`;
  const names = Array.from(lazyFieldsOf(value).each(), ([name]) => name);
  const shown = visibleLine(names.slice(0, 10).join(", "));
  return `; ${classNameOf(value) ?? "it"} has ${shown === "" ? "no fields" : shown}${names.length > 10 ? ", …" : ""}`;
}

interface Frame {
  readonly references: readonly object[];
  at: number;
  /** The total that includes the frame's object. */
  readonly size: Sized;
  /** The total that `size` is added to when its object is done; undefined if there is no other. */
  readonly into: Sized | undefined;
}

/**
 * Fills in the sizes of `sizes`, which are objects at or below `roots`: how many objects each one consists of, and their
 * bytes in a snapshot. An object counts only where it is reached first. Iterative. Returns false if it stopped at
 * `maxObjects`.
 */
function measureChildren(
  { heap, maxObjects }: Measuring,
  roots: readonly object[],
  sizes: ReadonlyMap<object, Sized>,
): boolean {
  const meter = new ImageMeter(heapToMeasure(heap));
  const seen = new Set<object>();
  const stack: Frame[] = [];
  let isWhole = true;
  const enter = (object: object, around: Sized | undefined): void => {
    if (seen.has(object)) return;
    // A collection is measured in one go.
    if (entryCountOf(object) > maxObjects - seen.size) {
      isWhole = false;
      return;
    }
    const measured = meter.measure(object);
    if (measured === undefined) return;
    seen.add(object);
    const own = sizes.get(object);
    const size = own ?? around ?? {};
    if (own !== undefined) own.objects = own.bytes = 0;
    size.objects = (size.objects ?? 0) + 1;
    size.bytes = (size.bytes ?? 0) + measured.bytes;
    stack.push({ references: measured.references, at: 0, size, into: own === undefined ? undefined : around });
  };
  for (const root of roots.toReversed()) enter(root, undefined);
  for (let frame = stack.at(-1); frame !== undefined; frame = stack.at(-1)) {
    if (frame.at < frame.references.length && seen.size < maxObjects) {
      enter(frame.references[frame.at++]!, frame.size);
      continue;
    }
    stack.pop();
    if (frame.into === undefined) continue;
    frame.into.objects = (frame.into.objects ?? 0) + frame.size.objects!;
    frame.into.bytes = (frame.into.bytes ?? 0) + frame.size.bytes!;
  }
  return isWhole && seen.size < maxObjects;
}
