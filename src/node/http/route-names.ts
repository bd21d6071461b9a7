/**
 * The routes by which traces name requests, such as `/api/orders/place`. Viewers and metrics keep each name, so their
 * number is bounded: what a caller can choose freely has a placeholder.
 */
import type { HttpExchange } from "./http-exchange.ts";
import { pathOf } from "./http-request.ts";

/** Of the request that is being handled, where the program's tracer keeps it. Undefined if that has no span for it. */
export type ActiveRoute = () => { route?: string | undefined } | undefined;

/** A framework may have parameters in the path of a mount. Further paths, and longer ones, share one name. */
const mostPrefixes = 4;
const longestPrefix = 100;
const anyPrefix = "/*";

export class RouteNames {
  readonly #active: ActiveRoute;
  readonly #basePath: string | undefined;
  readonly #prefixes = new Set<string>();

  constructor(active: ActiveRoute, basePath?: string) {
    this.#active = active;
    this.#basePath = basePath;
  }

  /** `end`: the route below the mount. It has as many parts as that part of the path. */
  name(exchange: HttpExchange, end: string): void {
    const active = this.#active();
    if (active !== undefined) active.route = this.#prefixOf(exchange, end, active.route) + end;
  }

  /** `known`: the route that the framework has found, with its parameters. */
  #prefixOf({ url, originalUrl = url }: HttpExchange, end: string, known: string | undefined): string {
    const before = (whole: string): string =>
      pathOf(whole)
        .split("/")
        .slice(0, 1 - end.split("/").length)
        .join("/");
    const prefix = before(originalUrl);
    if (prefix === "") return "";
    if (prefix.toLowerCase() === this.#basePath?.toLowerCase()) return this.#basePath;
    if (known !== undefined && known !== "/" && before(url) === "") return known;
    if (this.#prefixes.size < mostPrefixes && prefix.length <= longestPrefix) this.#prefixes.add(prefix);
    return this.#prefixes.has(prefix) ? prefix : anyPrefix;
  }
}
