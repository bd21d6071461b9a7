/**
 * The routes by which traces name requests, such as `/api/orders/place`. Viewers and metrics keep each name, so their
 * number is bounded: what a caller can choose freely has a placeholder.
 */
import type { HttpExchange } from "./http-exchange.ts";
import { pathOf } from "./http-request.ts";

/** The request that is being handled, as OpenTelemetry's instrumentation of HTTP keeps it. Undefined if it has no span. */
export type ActiveRoute = () =>
  | { route?: string | undefined; readonly span?: { readonly attributes?: Readonly<Record<string, unknown>> } }
  | undefined;

/** A framework may have parameters in the path of a mount. Further paths, and longer ones, share one name. */
const maxPrefixes = 4;
const maxPrefixLength = 100;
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
    if (active === undefined) return;
    const path = pathOf(exchange.url);
    // Hono does not tell what it has removed from the path.
    const attributes = active.span?.attributes;
    const sent = pathOf(
      String(exchange.originalUrl ?? attributes?.["url.path"] ?? attributes?.["http.target"] ?? path),
    );
    // Otherwise a route of the program has made a request of its own, and keeps its name.
    if (sent.endsWith(path)) active.route = this.#prefixOf(sent, path, end, active.route) + end;
  }

  /** `known`: the route that the framework has found, with its parameters. */
  #prefixOf(sent: string, path: string, end: string, known: string | undefined): string {
    const before = (whole: string): string =>
      whole
        .split("/")
        .slice(0, 1 - end.split("/").length)
        .join("/");
    const prefix = before(sent);
    if (prefix === "") return "";
    if (prefix.toLowerCase() === this.#basePath?.toLowerCase()) return this.#basePath;
    if (known !== undefined && known !== "/" && before(path) === "") return known;
    if (this.#prefixes.size < maxPrefixes && prefix.length <= maxPrefixLength) this.#prefixes.add(prefix);
    return this.#prefixes.has(prefix) ? prefix : anyPrefix;
  }
}
