/** Pages of a node's keys in the order of their stored names, for the path that an operator has typed. */
import { formatPath, keyOfName } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { type Kinds, segmentsOfKey, storedPathOf } from "../../service/kinds.ts";
import type { KeyView } from "../../keys/view/key-view.ts";
import { storedNamesOf } from "../format/typed-keys.ts";
import type { Scan } from "../../base/first-items.ts";
import { selectKeys } from "./typed-paths.ts";

export interface KeyReport {
  /** The stored name, which is also the cursor for the next page. */
  readonly service: string;
  /** Null for a key without a kind. */
  readonly kind: string | null;
  /** The parameters of the path as the caller wrote them, or the key itself if it has no kind. */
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

/** Errors: MK_USAGE for a path of no kind, MK_ADDRESS_INVALID. */
export async function keyPage({ keys }: KernelView, query: KeyQuery, scan: Scan): Promise<KeyPage> {
  const { kinds } = keys;
  const selection = selectKeys(kinds, query.path);
  const after = query.after === undefined ? "" : (storedNamesOf(query.after, kinds)[0] ?? query.after);
  const { items, more } = await keys.names({ ...selection, after, limit: query.limit }, scan);
  return { keys: items.map((name) => keyReport(keys, kinds, name)), more };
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
