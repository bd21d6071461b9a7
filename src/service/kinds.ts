/**
 * The kinds of keys that an app declares with `keyed(path, Class)`: checks the declarations, and translates between keys and the
 * names under which they are stored and addressed (base/service-key.ts). Only a description; nothing runs here.
 */
import { MaceKenError } from "../base/error.ts";
import {
  escapeSegment,
  escapeText,
  isPathName,
  keyOfName,
  maxKeyLength,
  nameOfKey,
  pathOfName,
  pathSeparator,
} from "../base/service-key.ts";
import { definitionOfList, type ListDefinition } from "./list.ts";
import type { ServiceClass } from "./messages.ts";
import { validateEntries } from "./message-table.ts";
import { type DurationLike, durationRemedy, isTemporalDuration, millisecondsOf } from "../base/duration.ts";
import { type OptionTypes, validateOptions } from "../base/options.ts";

/**
 * Options of a kind of keys.
 * @example
 * app({ version: 2 }).keyed("carts/:customer", Cart, { wasUnnamed: true });
 * app({ version: 3 }).keyed("baskets/:customer", Cart, { was: "carts/:customer" });
 * app({ version: 1 }).keyed("carts/:customer", Cart, { history: { keep: "30 d", hide: ["iban"] } });
 */
export interface KindOptions {
  /**
   * The path that the kind had before it was renamed, or all its earlier paths, the oldest first. No data are rewritten, and the earlier paths
   * keep working, over HTTP unless the app has `exactPaths`. `authenticate` always gets the present one. The kinds below a renamed owner need no option.
   */
  readonly was?: string | readonly string[] | undefined;
  /**
   * For data that have keys without a kind, as `keyed(make)` has stored them: they become the keys of this kind. They keep their stored
   * names and their addresses, and with `exactPaths: false` the route `/KEY/method`. Never remove the option again.
   */
  readonly wasUnnamed?: true | undefined;
  /** Whether idle keys move to disk when memory gets short. Default: true. */
  readonly sleep?: boolean | undefined;
  /**
   * For a kind below an owner: a key is created only while its owner exists. Otherwise the message fails with MK_NO_SUCH_KEY (404), and no code
   * runs. So a late request cannot leave a key below an erased owner. Keys that exist already are not affected. Default: true.
   */
  readonly needsOwner?: boolean | undefined;
  /**
   * Records what happens to each key, for `maceken history`. A history is deleted once its last entry is older than this
   * duration, or `keep`, and its key has no waiting work. `hide` names messages, effects, parameters and properties, or
   * paths such as `card.number`, whose values appear as "[hidden]", also in older entries. The usual names of credentials,
   * such as `password`, `token` or `apiKey`, are hidden unless `show` names them.
   */
  readonly history?:
    | DurationLike
    | {
        readonly keep: DurationLike;
        readonly hide?: readonly string[] | undefined;
        readonly show?: readonly string[] | undefined;
      }
    | undefined;
}

const kindOptionTypes: OptionTypes<KindOptions> = {
  was: ["a string", "a list of strings"],
  wasUnnamed: "a boolean",
  sleep: "a boolean",
  needsOwner: "a boolean",
  history: ["a duration", { keep: "a duration", hide: "a list of strings", show: "a list of strings" }],
};

export type KindClass = ServiceClass & (new (...params: string[]) => object);

export interface KindDefinition {
  /** Such as `tickets`. */
  readonly name: string;
  /** Such as `orgs/:org/tickets/:id`. */
  readonly path: string;
  /** The kind's name in stored names and in addresses: the first one that it had. */
  readonly storedAs: string;
  /** All names that the kind has had, from `storedAs` to `name`. */
  readonly names: readonly string[];
  /** The names of the path's parameters. */
  readonly params: readonly string[];
  readonly owner: KindDefinition | undefined;
  readonly type: KindClass;
  readonly wasUnnamed: boolean;
  readonly sleeps: boolean;
  readonly needsOwner: boolean;
  readonly history:
    | { readonly keepMs: number; readonly hide: readonly string[]; readonly show: readonly string[] }
    | undefined;
  /** The options as the program has written them. */
  readonly given: KindOptions;
  readonly lists: readonly DeclaredList[];
}

/** A list of one kind. */
export interface DeclaredList {
  /** Such as `tickets.byStatus`. The list is stored under this name, which begins with the kind's `storedAs`. */
  readonly id: string;
  readonly kind: KindDefinition;
  readonly definition: ListDefinition;
  /** Whether there is one list for all owners. */
  readonly isGlobal: boolean;
}

export interface KindKey {
  readonly kind: KindDefinition;
  readonly params: readonly string[];
}

const word = "[A-Za-z][A-Za-z0-9_-]{0,63}";
const level = `(${word})/:([A-Za-z_$][\\w$]*)`;
const pathPattern = new RegExp(`^${level}(?:/${level})?$`);

export const needsOwnerRemedy = 'Give `needsOwner` to the kinds below an owner, such as "orgs/:org/tickets/:id".';

export class Kinds {
  /** By name, owners before the kinds below them. */
  readonly all: ReadonlyMap<string, KindDefinition>;
  /** The kind with `wasUnnamed`. */
  readonly unnamed: KindDefinition | undefined;
  readonly lists: ReadonlyMap<string, DeclaredList>;
  readonly hasUniqueLists: boolean;
  readonly hasHistories: boolean;
  /** By their present and their earlier names. */
  readonly #byAnyName: ReadonlyMap<string, KindDefinition>;
  readonly #byClass = new Map<object, KindDefinition>();
  /** The names of the app's named services, which no key can have. */
  readonly #named: ReadonlySet<string>;
  /** The last result of `keyOf`, because a turn asks for its key several times. */
  #lastName: string | undefined;
  #plainPaths: readonly PlainPath[] | undefined;
  #lastPlain: PlainPath | undefined;
  #lastKey: KindKey | undefined;

  constructor(kinds: readonly KindDefinition[] = [], named: Iterable<string> = []) {
    this.#named = new Set(named);
    this.all = new Map(kinds.map((kind) => [kind.name, kind]));
    this.#byAnyName = new Map(kinds.flatMap((kind) => kind.names.map((name) => [name, kind])));
    this.unnamed = kinds.find(({ wasUnnamed }) => wasUnnamed);
    this.lists = new Map(kinds.flatMap(({ lists }) => lists.map((list) => [list.id, list])));
    this.hasHistories = kinds.some(({ history }) => history !== undefined);
    this.hasUniqueLists = [...this.lists.values()].some(({ definition }) => definition.isUnique);
  }

  /** The kind that has this name, or had it before it was renamed. */
  find(name: string): KindDefinition | undefined {
    return this.#byAnyName.get(name);
  }

  /** Returns these kinds and one more. Errors: MK_SERVICE_INVALID. */
  with(path: string, type: unknown, options: KindOptions = {}): Kinds {
    validateOptions(`the kind ${JSON.stringify(path)}`, options, kindOptionTypes, "MK_SERVICE_INVALID");
    const [, first, firstParam, second, secondParam] = pathPattern.exec(path) ?? [];
    if (first === undefined || firstParam === undefined)
      throw invalid(path, "is not a path", 'Write "orgs/:org", or below an owner "orgs/:org/tickets/:id".');
    const name = second ?? first;
    if (this.all.has(name) || name === "then")
      throw invalid(path, `cannot be called ${name}, because that name is taken`);
    this.#requireNotEarlier(path, name);
    const owner = second === undefined ? undefined : this.all.get(first);
    if (second !== undefined && owner === undefined) this.#requireNotEarlier(path, first);
    if (second !== undefined && (owner === undefined || owner.owner !== undefined))
      throw invalid(path, `has no owner ${first}`, `Declare the owner first: keyed("${first}/:${firstParam}", …).`);
    if (owner !== undefined && owner.params[0] !== firstParam)
      throw invalid(path, `does not begin with the path of its owner, ${owner.path}`);
    if (firstParam === secondParam) throw invalid(path, `has two parameters that are called ${firstParam}`);
    if (typeof type !== "function" || type.prototype === undefined)
      throw invalid(path, "was not given a class", `Pass the class itself, as in keyed("${path}", Order).`);
    validateEntries(type);
    const { sleep: sleeps = true, needsOwner = owner !== undefined } = options;
    const history = readHistoryOption(path, options.history);
    const settings = { wasUnnamed: options.wasUnnamed === true, sleeps, needsOwner, history, given: options };
    if (settings.needsOwner && owner === undefined)
      throw invalid(path, "has `needsOwner`, but no owner", needsOwnerRemedy);
    if (settings.wasUnnamed && (owner !== undefined || this.unnamed !== undefined))
      throw invalid(path, "cannot have `wasUnnamed`", "Only one kind can have it, and its path has one parameter.");
    const params = secondParam === undefined ? [firstParam] : [firstParam, secondParam];
    const lists: DeclaredList[] = [];
    const names = [...this.#earlierNames(path, owner, options.was), name];
    // A kind that gets its first name back has been stored under it all along.
    const naming = { name, names, storedAs: names[0]! };
    const kind: KindDefinition = { ...naming, path, params, owner, type: type as KindClass, ...settings, lists };
    for (const [listName, value] of Object.entries((type as { readonly lists?: object }).lists ?? {})) {
      const definition = definitionOfList(value);
      if (definition === undefined) continue;
      lists.push({
        id: `${kind.storedAs}.${listName}`,
        kind,
        definition,
        isGlobal: definition.isGlobal || owner === undefined,
      });
    }
    return new Kinds([...this.all.values(), kind], this.#named);
  }

  #requireNotEarlier(path: string, name: string): void {
    const renamed = this.find(name);
    if (renamed !== undefined)
      throw invalid(
        path,
        `uses the name ${name}, which ${renamed.path} had before`,
        `Write ${renamed.name} if you mean that kind, and otherwise choose another name: earlier paths keep working.`,
      );
  }

  #earlierNames(path: string, owner: KindDefinition | undefined, was: unknown = []): string[] {
    return (Array.isArray(was) ? was : [was]).map((earlier: unknown) => {
      const [, first, , second] = (typeof earlier === "string" ? pathPattern.exec(earlier) : null) ?? [];
      if (first === undefined)
        throw invalid(path, "has a `was` that is not a path", 'Write the whole path, as in { was: "orgs/:org" }.');
      if ((second === undefined) !== (owner === undefined) || (owner !== undefined && this.find(first) !== owner))
        throw invalid(
          path,
          `cannot have been ${String(earlier)}, because a kind keeps its owner`,
          "If the owner was renamed, give `was` to the owner.",
        );
      const name = second ?? first;
      const other = this.find(name);
      if (other !== undefined)
        throw invalid(path, `cannot have been ${String(earlier)}, because the name ${name} belongs to ${other.path}`);
      return name;
    });
  }

  /** Errors: MK_SERVICE_INVALID if a route or an address could mean a kind and something else of the app. */
  requireFreeNames(services: readonly string[], basePath: string | undefined): void {
    for (const [name, { name: present, path }] of this.#byAnyName) {
      const how = name === present ? "" : `was called ${name}, and so `;
      if (services.includes(name)) throw invalid(path, `${how}has the name of a service`, "Rename one of them.");
      if (basePath?.split("/")[1] === name)
        throw invalid(path, `${how}begins like the base path ${basePath}`, "Rename one of them.");
    }
  }

  /** Errors: MK_APP_INVALID for a global list with `unique`, because one part cannot know in its turn what another has. */
  requireDivisible(): void {
    for (const { id, isGlobal, definition } of this.lists.values())
      if (isGlobal && definition.isUnique)
        throw new MaceKenError("MK_APP_INVALID", `the list ${id} is global and unique, which needs \`parts: false\``, {
          remedy:
            "Write app({ version, parts: false }), or give the kind an owner, within which the list is then unique.",
        });
  }

  /** The name under which a key is stored. Errors: MK_ADDRESS_INVALID. */
  nameOf({ kind, params }: { readonly kind: KindDefinition; readonly params: readonly unknown[] }): string {
    if (params.length !== kind.params.length) {
      const wanted = kind.params.length === 1 ? "one parameter" : "two parameters";
      throw new MaceKenError("MK_ADDRESS_INVALID", `a key of ${kind.path} has ${wanted}, not ${params.length}`, {
        remedy: "Give a text for each parameter of the path.",
      });
    }
    const [first, second] = params;
    // Keys that were stored without a kind may be empty.
    if (kind.wasUnnamed && first === "") return nameOfKey(first)!;
    const top = (kind.owner ?? kind).storedAs;
    const name = top + pathSeparator + escapeSegment(top, first);
    if (kind.owner !== undefined) return [name, kind.storedAs, escapeSegment(top, second)].join(pathSeparator);
    const unnamed = kind.wasUnnamed ? nameOfKey(first as string)! : undefined;
    return unnamed === undefined || this.#named.has(unnamed) ? name : unnamed;
  }

  /**
   * The key that a name stands for; undefined if it is of no kind. Besides stored names, it takes the name of a kind followed by its
   * parameters, such as `tickets.--acme.--17`: callers that have only the types of an app know neither owners nor `wasUnnamed`.
   * A kind may stand there by any name that it has had.
   */
  keyOf(name: string): KindKey | undefined {
    if (this.all.size === 0) return undefined;
    if (name !== this.#lastName) {
      this.#lastKey = this.#parse(name);
      this.#lastName = name;
    }
    return this.#lastKey;
  }

  /** Like `keyOf`, for a caller that needs no parameters. */
  kindOf(name: string): KindDefinition | undefined {
    return (name === this.#lastName ? undefined : this.ofPlainName(name)) ?? this.keyOf(name)?.kind;
  }

  /** The kind of a stored path that needs no escapes; undefined for any other name. It takes 0.3 µs, and parsing the name 1. */
  ofPlainName(name: string): KindDefinition | undefined {
    if (name.length > maxKeyLength) return undefined;
    if (this.#lastPlain?.pattern.test(name) !== true) {
      this.#plainPaths ??= [...this.all.values()].filter(({ wasUnnamed }) => !wasUnnamed).map(plainPathOf);
      this.#lastPlain = this.#plainPaths.find(({ pattern }) => pattern.test(name));
    }
    return this.#lastPlain?.kind;
  }

  #parse(name: string): KindKey | undefined {
    if (!isPathName(name)) {
      const key = this.unnamed === undefined || this.#named.has(name) ? undefined : keyOfName(name);
      return key === undefined ? undefined : { kind: this.unnamed!, params: [key] };
    }
    const segments = pathOfName(name);
    if (segments === undefined || segments.length > 4) return undefined;
    const first = segments[0]!;
    const isWhole = segments.length === 4;
    const kind = this.find(isWhole ? segments[2]! : first);
    const params = isWhole ? [segments[1]!, segments[3]!] : segments.slice(1);
    if (kind === undefined || params.length !== kind.params.length) return undefined;
    return isWhole && this.find(first) !== kind.owner ? undefined : { kind, params };
  }

  /** The stored name of the key that a name stands for; any other name stays as it is. */
  storedName(name: string): string {
    if (this.ofPlainName(name) !== undefined) return name;
    const key = this.all.size > 0 && isPathName(name) ? this.keyOf(name) : undefined;
    return key === undefined ? name : this.nameOf(key);
  }

  /** The stored name of the key's owner; undefined if it has none. */
  ownerName({ kind, params }: KindKey): string | undefined {
    return kind.owner && this.nameOf({ kind: kind.owner, params: [params[0]!] });
  }

  /** Like `ownerName`, for the key that a name stands for. */
  ownerOf(name: string): string | undefined {
    const key = this.keyOf(name);
    return key && this.ownerName(key);
  }

  /** The kind in the name of a list, such as `tickets.byStatus`. */
  ofList(list: string): KindDefinition | undefined {
    return this.find(list.split(".", 1)[0]!);
  }

  /** The name of a list with its kind's present name, or with the one under which the list is stored. */
  spellList(list: string, spelling: "name" | "storedAs"): string {
    const kind = this.ofList(list);
    return kind === undefined ? list : list.replace(/^[^.]*/, kind[spelling]);
  }

  /** The kinds whose keys lie below those of `owner`. */
  below(owner: KindDefinition): KindDefinition[] {
    return [...this.all.values()].filter((kind) => kind.owner === owner);
  }

  /** Errors: MK_ADDRESS_INVALID unless exactly one kind has this class. */
  ofClass(type: { readonly name: string }): KindDefinition {
    if (!this.#byClass.has(type)) this.#byClass.set(type, this.#findClass(type));
    return this.#byClass.get(type)!;
  }

  #findClass(type: { readonly name: string }): KindDefinition {
    const kinds = [...this.all.values()];
    const exact = kinds.filter((kind) => kind.type === type);
    // A retired module has its own copy of the class.
    const found = exact.length > 0 ? exact : kinds.filter((kind) => kind.type.name === type.name);
    if (found.length === 1) return found[0]!;
    if (found.length === 0)
      throw new MaceKenError("MK_ADDRESS_INVALID", `${type.name} is not a kind of this node's app`, {
        remedy: `Declare it with keyed("things/:id", ${type.name}). For a key of another node, use peerKeys.`,
      });
    const paths = found.map(({ path }) => path).join(" and ");
    throw new MaceKenError("MK_ADDRESS_INVALID", `${type.name} is the class of several kinds: ${paths}`, {
      remedy: "Give each kind its own subclass.",
    });
  }
}

/** What the stored names of all keys of this kind below one owner begin with. `owner`: the first parameter. */
export function prefixBelow(kind: KindDefinition, owner: string): string {
  return [kind.owner!.storedAs, escapeText(owner), kind.storedAs, ""].join(pathSeparator);
}

/** The segments of a key's path, with the present names of its kinds: `["orgs", "acme", "tickets", "17"]`. */
export function segmentsOfKey({ kind: { owner, name }, params }: KindKey): string[] {
  return owner === undefined ? [name, params[0]!] : [owner.name, params[0]!, name, params[1]!];
}

/** The path that the kind would have under this name, below the first name of its owner. By default, the path of its stored names. */
export function storedPathOf({ owner, params, storedAs }: KindDefinition, name = storedAs): string {
  return owner === undefined ? `${name}/:${params[0]}` : `${owner.storedAs}/:${params[0]}/${name}/:${params[1]}`;
}

/** The stored names of a kind that need no escapes. */
interface PlainPath {
  readonly kind: KindDefinition;
  readonly pattern: RegExp;
}

function plainPathOf(kind: KindDefinition): PlainPath {
  const path = storedPathOf(kind)
    .replace(/:[^/]*/g, "[\\w-]+")
    .replaceAll("/", pathSeparator);
  return { kind, pattern: new RegExp(`^${path.replaceAll(".", "\\.")}$`) };
}

function readHistoryOption(path: string, given: KindOptions["history"]): KindDefinition["history"] {
  if (given === undefined) return undefined;
  const isLongForm = typeof given === "object" && !isTemporalDuration(given);
  const { keep, hide = [], show = [] } = isLongForm ? given : { keep: given };
  const keepMs = millisecondsOf(keep);
  if (!(keepMs > 0 && keepMs < Infinity))
    throw invalid(path, 'needs a duration above 0 for its `history`, as in "30 d" or { keep: "30 d" }', durationRemedy);
  return { keepMs, hide: [...hide], show: [...show] };
}

function invalid(path: string, why: string, remedy = "Correct the arguments of `keyed`."): MaceKenError {
  return new MaceKenError("MK_SERVICE_INVALID", `the kind ${JSON.stringify(path)} ${why}`, { remedy });
}
