/**
 * Reads the path that an operator gives to any command: a kind (`tickets`), a key with the keys below it (`orgs/acme`), or
 * the keys of one kind below an owner (`orgs/acme/tickets`).
 */
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import type { Scan } from "../../base/first-items.ts";
import { didYouMean, nearestName } from "../../base/near-names.ts";
import { pathOfName, topOfName } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { NameQuery } from "../../keys/view/key-view.ts";
import { type KindDefinition, type Kinds, prefixBelow } from "../../service/kinds.ts";
import { storedNamesOf, storedOwnersOf, typedSegments } from "../format/typed-keys.ts";

/** The keys that a path selects. `owner` is the stored name of the owner in a path such as `orgs/acme/tickets`. */
type Selection = Omit<NameQuery, "after" | "limit"> & { readonly owner?: string };

/** Errors: MK_USAGE for a path of no kind, MK_ADDRESS_INVALID. */
export function selectKeys(kinds: Kinds, path: string | undefined): Selection {
  const whole = (kind: KindDefinition): Selection["ranges"][number] => ({ kind: kind.name, prefix: "" });
  if (path === undefined) return { ranges: Array.from(kinds.all.values(), whole), hasUnnamed: true };
  const [first = "", owner, second, id, ...rest] = pathOfName(path) ?? typedSegments(path.replace(/\/$/, ""));
  const kind = kindNamed(kinds, first, path);
  if (owner === undefined) return { ranges: [whole(kind)] };
  const inner = second === undefined ? undefined : kindNamed(kinds, second, path);
  const last = inner ?? kind;
  if (last.owner !== (inner && kind) || rest.length > 0)
    throw new MaceKenError("MK_USAGE", `${JSON.stringify(path)} does not fit the path ${last.path}`, {
      remedy: pathRemedy(kinds, path),
    });
  const below = (each: KindDefinition): Selection["ranges"][number] => ({
    kind: each.name,
    prefix: prefixBelow(each, owner),
  });
  const name = kinds.nameOf({ kind, params: [owner] });
  if (inner === undefined) return { name, ranges: kinds.below(kind).map(below) };
  if (id === undefined) return { owner: name, ranges: [below(inner)] };
  return { name: kinds.nameOf({ kind: inner, params: [owner, id] }), ranges: [] };
}

function kindNamed(kinds: Kinds, name: string, path: string): KindDefinition {
  const kind = kinds.find(name);
  if (kind !== undefined) return kind;
  const hint = didYouMean(nearestName(name, kinds.all.keys()));
  throw new MaceKenError("MK_USAGE", `the app has no kind ${JSON.stringify(name)}${hint}`, {
    remedy: kinds.all.size === 0 ? "Leave the path out: the app has no kinds." : pathRemedy(kinds, path),
  });
}

/** Names the kinds, and advises quotes if a parameter of the path may contain a slash. */
export function pathRemedy(kinds: Kinds, typed: string): string {
  if (kinds.all.size === 0) return "The app has no kinds.";
  const known = `Its kinds are ${Array.from(kinds.all.values(), ({ path }) => path).join(", ")}.`;
  const [first = "", ...rest] = typedSegments(typed);
  const kind = kinds.find(first);
  if (kind === undefined || rest.length < 2) return known;
  return `${known} Write a parameter that contains a slash in quotes, as in '${kind.owner?.name ?? first}/"a/b"'.`;
}

/** Like `selectKeys`, for a text that may also be a named service or a key without a kind. Undefined if it selects no keys. */
export function trySelectKeys(kinds: Kinds, typed: string): Selection | undefined {
  return unlessThrown(MaceKenError, () => selectKeys(kinds, typed));
}

/** Whether a named service or a key has this stored name. */
export function hasService({ state, keys }: Pick<KernelView, "state" | "keys">, name: string): boolean {
  return state.services.has(name) || keys.has(name);
}

/** Returns a test for stored names. The text may also be a named service, a key without a kind, or the path of a kind as declared. */
export function pathMatcher(kinds: Kinds, typed: string): (name: string) => boolean {
  const [own] = storedNamesOf(typed, kinds);
  const owners = storedOwnersOf(typed, kinds);
  const selection = trySelectKeys(kinds, typed);
  // A word in quotes is a key, even if a kind has that name.
  const ranges = selection === undefined || typed.startsWith('"') ? [] : selection.ranges;
  return (name) => {
    if (name === own || owners.includes(topOfName(name))) return true;
    const kind = kinds.kindOf(name);
    return kind?.path === typed || ranges.some((range) => range.kind === kind?.name && name.startsWith(range.prefix));
  };
}

/** Whether the text means a whole kind. A key without a kind may have the same name, and is meant if it exists. */
export function isKindName({ keys }: KernelView, typed: string): boolean {
  return keys.kinds.find(typed.replace(/\/$/, "")) !== undefined && !keys.has(typed);
}

/** Says why the text names nothing in this node or part. Undefined if it names a kind, or a service or key that exists. */
export async function pathProblem(kernel: KernelView, typed: string, scan: Scan): Promise<string | undefined> {
  const { keys } = kernel;
  const { kinds } = keys;
  const exists = (name: string): boolean => hasService(kernel, name);
  if (storedNamesOf(typed, kinds).some(exists) || [...kinds.all.values()].some(({ path }) => path === typed))
    return undefined;
  const selection = trySelectKeys(kinds, typed);
  const isInvalid = selection === undefined;
  if (!isInvalid && selection.name === undefined && (selection.owner === undefined || exists(selection.owner)))
    return undefined;
  if (!isInvalid && (await keys.names({ ...selection, limit: 1 }, scan)).items.length > 0) return undefined;
  return `${JSON.stringify(typed)} names no service, kind or key of this node. ${pathRemedy(kinds, isInvalid ? typed : "")}`;
}
