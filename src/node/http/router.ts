/**
 * The router: finds the service and the message that a path names, and describes them to `authenticate`.
 *
 *     /SERVICE/METHOD                a named service, a key of `wasUnnamed`, or any name of a key (base/service-key.ts)
 *     /orgs/acme/tickets/17/METHOD   the path of a kind
 *     /tickets/acme/17/METHOD        the same without the owner's name, which a page cannot know from types alone
 *
 * A renamed kind also answers to its earlier names. All spellings of a key become one canonical name here. `authenticate` and the kernel both get their key from that name, so
 * the key that was authorised is the key that runs.
 */
import { MaceKenError } from "../../base/error.ts";
import { segmentsInUrl } from "../../base/service-key.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { AskedMessage } from "../../service/http-options.ts";
import { type KindDefinition, type KindKey, segmentsOfKey } from "../../service/kinds.ts";
import { noKeyParameter } from "./http-protocol.ts";
import { decodedSegments, isDotSegment, targetOf, withoutBase, type Target } from "./http-request.ts";

export interface Route extends Target {
  /** The kind of the key; undefined for other services. */
  readonly kind?: KindDefinition | undefined;
  /** The number of segments that the route has taken from the end of the path. Default 2. */
  readonly depth?: number | undefined;
  /** Set if the key is invalid or missing. The request must be refused, unless a framework has a route for it. */
  readonly refusal?: MaceKenError | undefined;
}

/** A service as a live query of a page names it: by its name, or by its kind followed by its parameters. */
export type NamedService = string | readonly [kind: string, ...params: string[]];

export class Router {
  readonly #app: AppDefinition;
  readonly #basePath: string | undefined;

  constructor(app: AppDefinition, basePath: string | undefined) {
    this.#app = app;
    this.#basePath = basePath;
  }

  /**
   * Returns undefined if the path is not that of a message. The base path may be missing, because frameworks remove it. `url` is the
   * path with its query.
   */
  find(path: string, url = path): Route | undefined {
    const below = this.#basePath === undefined ? undefined : withoutBase(path, this.#basePath);
    const route = (below === undefined ? undefined : this.#match(below)) ?? this.#match(path);
    const kind = route && this.#kindWithoutKey(url, route);
    if (kind === undefined) return route;
    return { service: kind.name, method: route!.method, kind, refusal: parameterIsMissing(kind) };
  }

  /** The kind whose parameter the client has not been given. The rest of such a path may name another service. */
  #kindWithoutKey(url: string, { service, depth }: Route): KindDefinition | undefined {
    if (!url.includes(noKeyParameter)) return undefined;
    const names = new URLSearchParams(url.slice(url.indexOf("?"))).getAll(noKeyParameter);
    // A slash may follow the last parameter of a whole path, and that parameter may be the name of a kind.
    if (depth !== undefined && names.at(-1) === this.#keyOf(service)?.params.at(-1)) names.pop();
    return [...this.#app.kinds.all.values()].find((kind) => kind.names.some((name) => names.includes(name)));
  }

  #match(path: string): Route | undefined {
    const target = targetOf(path);
    const { kinds } = this.#app;
    if (kinds.all.size === 0) return target;
    if (target !== undefined) return this.#ofName(target.service, target.method);
    const segments = decodedSegments(path, 5);
    if (segments === undefined || segments.length < 3) return undefined;
    const depth = segments.length;
    const method = segments.pop()!;
    const [first, ...rest] = segments as [string, ...string[]];
    const hasOwnerName = depth === 5;
    const kind = kinds.find(hasOwnerName ? rest[1]! : first);
    const params = hasOwnerName ? [rest[0]!, rest[2]!] : rest;
    if (kind?.params.length !== params.length || (hasOwnerName && kinds.find(first) !== kind.owner)) return undefined;
    try {
      return { service: this.#app.askedFor({ kind, params }), method, kind, depth };
    } catch (refusal) {
      if (!(refusal instanceof MaceKenError)) throw refusal;
      return { service: "", method, kind, depth, refusal };
    }
  }

  /** The route of a live query in the list that a page sends. Errors: MK_ADDRESS_INVALID. */
  ofQuery(service: NamedService, method: string): Route {
    if (typeof service === "string") return this.#ofName(service, method);
    const [name, ...params] = service;
    const kind = this.#app.kinds.find(name);
    if (kind === undefined) throw new MaceKenError("MK_ADDRESS_INVALID", `there is no kind ${name} on this node`);
    return { service: this.#app.askedFor({ kind, params }), method, kind };
  }

  #ofName(name: string, method: string): Route {
    const app = this.#app;
    const withoutKey = app.hasUnnamedKeys ? undefined : app.kinds.find(name);
    if (withoutKey !== undefined) return { service: name, method, refusal: keyIsMissing(withoutKey) };
    const service = app.usualSpelling(name);
    return { service, method, kind: this.#keyOf(service)?.kind };
  }

  #keyOf(service: string): KindKey | undefined {
    const name = this.#app.nameOf(service);
    return name === undefined ? undefined : this.#app.kinds.keyOf(name);
  }

  /** The second argument of `authenticate`. Undefined if the key is too long. */
  askedMessage({ service: asked, method: message }: Target): AskedMessage | undefined {
    const app = this.#app;
    const service = app.nameOf(asked);
    if (service === undefined) return undefined;
    const key = app.kinds.keyOf(service);
    if (key === undefined) return { service: asked, message };
    const params = Object.fromEntries(key.kind.params.map((name, index) => [name, key.params[index]!]));
    return { service, key: key.params[0]!, kind: key.kind.name, params, message };
  }

  /** For `exactPaths`: the refusal of any path but the declared one. `mayLackBase`: a framework may have removed the base path. */
  refusalOfSpelling(path: string, { service, method }: Route, mayLackBase: boolean): MaceKenError | undefined {
    const key = this.#keyOf(service);
    const segments = [...(key === undefined ? [service] : segmentsOfKey(key)), method];
    const isFit = segments.every((segment) => !isDotSegment(segment) && !/\p{Cs}/u.test(segment));
    const below = isFit ? `/${segments.map(encodeURIComponent).join("/")}` : undefined;
    const exact = below && (this.#basePath ?? "") + below;
    if (path === exact || (mayLackBase && path === below)) return undefined;
    return new MaceKenError("MK_HTTP_NOT_FOUND", `there is nothing at ${path}, because the app has \`exactPaths\``, {
      remedy: exact === undefined ? "Choose a key that a URL can contain." : `Send the request to ${exact}.`,
      // The browser client reads this.
      details: key && { path: key.kind.path },
    });
  }

  /** The one path of a message, below the base path. The keys of a kind with `wasUnnamed` keep `/KEY/METHOD`. */
  canonicalPath({ service, method }: Target): string {
    const segments = [...this.#canonicalSegments(service), method];
    return `/${segments.map(encodeURIComponent).join("/")}`;
  }

  #canonicalSegments(service: string): readonly string[] {
    const key = this.#keyOf(service);
    if (key === undefined) return [service];
    const { kind, params } = key;
    const path = segmentsOfKey(key);
    const isBare = kind.wasUnnamed && service === params[0];
    // The empty key has no path.
    if (isBare && service === "") return [service];
    const segments = segmentsInUrl(path);
    return isBare && segments === path ? [service] : segments;
  }

  /** The route as traces name it, with placeholders for what callers choose. `isKnown`: whether the message exists. */
  template({ service, method, kind, depth = 2 }: Route, isKnown: boolean): string {
    const message = isKnown ? encodeURIComponent(method) : "{message}";
    if (depth === 4) return `/${kind!.name}/{${kind!.params.join("}/{")}}/${message}`;
    if (depth > 2) return `${pathTemplate(kind!)}/${message}`;
    if (asksForKey(this.#app, service)) return `/{key}/${message}`;
    return `/${isKnown ? service : "{service}"}/${message}`;
  }
}

/** Whether a caller's text means a key. The text is no stored name: the key `#keys` is not the node's service of that name. */
function asksForKey(app: AppDefinition, asked: string): boolean {
  const name = app.nameOf(asked);
  return name === undefined || app.isKeyed(name);
}

function keyIsMissing(kind: KindDefinition): MaceKenError {
  return new MaceKenError("MK_SERVICE_UNKNOWN", `${kind.name} is a kind, and the request names none of its keys`, {
    remedy: `Send it to ${pathTemplate(kind)}/METHOD.`,
  });
}

function parameterIsMissing({ path }: KindDefinition): MaceKenError {
  return new MaceKenError("MK_ADDRESS_INVALID", `a parameter of a key of ${path} is missing or invalid`, {
    remedy: "Give a text that is not empty for each parameter of the path.",
  });
}

/** Such as `/orgs/{org}/tickets/{id}`. */
export function pathTemplate({ path }: KindDefinition): string {
  return `/${path.replace(/:([^/]+)/g, "{$1}")}`;
}
