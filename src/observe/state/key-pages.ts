/** Pages of a node's keys in the order of their stored names, for the path that an operator has typed. */
import { MaceKenError } from "../../base/error.ts";
import { nearestName } from "../../base/near-names.ts";
import { formatPath, keyOfName, pathOfName } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { type KindDefinition, type Kinds, prefixBelow, segmentsOfKey, storedPathOf } from "../../service/kinds.ts";
import type { KeyView, NameQuery } from "../../keys/view/key-view.ts";
import { typedSegments, storedNamesOf } from "../format/typed-keys.ts";
import type { Scan } from "../../base/first-items.ts";

export interface KeyReport {
  /** The stored name, which is also the cursor for the next page. */
  readonly service: string;
  /** Null for a key of `keyed(make)`. */
  readonly kind: string | null;
  /** The parameters of the path as the caller wrote them, or the one key of `keyed(make)`. */
  readonly params: readonly string[];
  /** Only if its kind or that of its owner was renamed: the present path, which the stored name does not show. */
  readonly path?: string;
  /** Its owner was erased, and the key is about to be removed. */
  readonly erasing?: true;
}

export interface KeyPage {
  readonly keys: readonly KeyReport[];
  readonly more: boolean;
}

export interface KeyQuery {
  /** A kind, a key with the keys below it, or the keys of one kind below an owner: `tickets`, `orgs/acme`, `orgs/acme/tickets`. */
  readonly path?: string | undefined;
  readonly after?: string | undefined;
  readonly limit: number;
}

/** The keys that a path selects. */
type Selection = Omit<NameQuery, "after" | "limit">;

/** Errors: MK_USAGE for a path of no kind, MK_ADDRESS_INVALID. */
export async function keyPage({ keys }: KernelView, query: KeyQuery, scan: Scan): Promise<KeyPage> {
  const { kinds } = keys;
  const selection = select(kinds, query.path);
  const after = query.after === undefined ? "" : (storedNamesOf(query.after, kinds)[0] ?? query.after);
  const { items, more } = await keys.names({ ...selection, after, limit: query.limit }, scan);
  return { keys: items.map((name) => keyReport(keys, kinds, name)), more };
}

function select(kinds: Kinds, path: string | undefined): Selection {
  const whole = (kind: KindDefinition): Selection["ranges"][number] => ({ kind: kind.name, prefix: "" });
  if (path === undefined) return { ranges: Array.from(kinds.all.values(), whole), hasUnnamed: true };
  const [first = "", owner, second, id, ...rest] = pathOfName(path) ?? typedSegments(path.replace(/\/$/, ""));
  const kind = kindNamed(kinds, first);
  if (owner === undefined) return { ranges: [whole(kind)] };
  const inner = second === undefined ? undefined : kindNamed(kinds, second);
  const last = inner ?? kind;
  if (last.owner !== (inner && kind) || rest.length > 0)
    throw new MaceKenError("MK_USAGE", `${JSON.stringify(path)} does not fit the path ${last.path}`, {
      remedy: `Write a parameter that contains a slash in quotes, as in '${kind.owner?.name ?? first}/"a/b"'.`,
    });
  const below = (each: KindDefinition): Selection["ranges"][number] => ({
    kind: each.name,
    prefix: prefixBelow(each, owner),
  });
  if (inner === undefined)
    return { name: kinds.nameOf({ kind, params: [owner] }), ranges: kinds.below(kind).map(below) };
  if (id === undefined) return { ranges: [below(inner)] };
  return { name: kinds.nameOf({ kind: inner, params: [owner, id] }), ranges: [] };
}

function kindNamed(kinds: Kinds, name: string): KindDefinition {
  const { all } = kinds;
  const kind = kinds.find(name);
  if (kind !== undefined) return kind;
  const near = nearestName(name, all.keys());
  const paths = Array.from(all.values(), ({ path }) => path).join(", ");
  const hint = near === undefined ? "" : `; did you mean ${near}?`;
  throw new MaceKenError("MK_USAGE", `the app has no kind ${JSON.stringify(name)}${hint}`, {
    remedy: all.size === 0 ? "Leave the path out: the app has no kinds." : `Its kinds are ${paths}.`,
  });
}

function keyReport(keys: KeyView, kinds: Kinds, service: string): KeyReport {
  const key = kinds.keyOf(service);
  if (key === undefined) return { service, kind: null, params: [keyOfName(service) ?? service] };
  const { kind, params } = key;
  const isRenamed = kind.path !== storedPathOf(kind);
  return {
    service,
    kind: kind.name,
    params,
    ...(isRenamed && { path: formatPath(segmentsOfKey(key)) }),
    ...(keys.isErasing(service) && { erasing: true }),
  };
}
