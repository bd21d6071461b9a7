/**
 * Sets the route by which a trace names a request, such as `/api/orders/place`. Trace viewers and metrics keep each
 * name, so the cardinality must be bounded: everything that a caller can choose freely is replaced by a placeholder.
 */
import type { HttpExchange } from "./http-exchange.ts";
import { pathOf } from "./http-request.ts";

/** The request that is being handled, as OpenTelemetry's instrumentation of HTTP keeps it. Undefined if it has no span. */
export type ActiveRoute = () =>
  | { route?: string | undefined; readonly span?: { readonly attributes?: Readonly<Record<string, unknown>> } }
  | undefined;

/**
 * The path of a mount may have parameters, as in `/:tenant`. Prefixes beyond this number, and longer ones, are all
 * named `/*`.
 */
const maxPrefixes = 4;
const maxPrefixLength = 100;
const anyPrefix = "/*";

/** Names the span of the request. `end` is the route below the mount, with one segment for each segment that it has matched. */
export type NameRoute = (exchange: HttpExchange, end: string) => void;

export function routeNamer(activeRoute: ActiveRoute, basePath?: string): NameRoute {
  const prefixes = new Set<string>();

  /**
   * Returns the route of the mount: the part of `sent` before the segments of `end`. `known` is the route that the
   * framework has found, with its placeholders.
   */
  function prefixOf(sent: string, path: string, end: string, known: string | undefined): string {
    const before = (whole: string): string =>
      whole
        .split("/")
        .slice(0, 1 - end.split("/").length)
        .join("/");
    const prefix = before(sent);
    if (prefix === "") return "";
    if (prefix.toLowerCase() === basePath?.toLowerCase()) return basePath;
    if (known !== undefined && known !== "/" && before(path) === "") return known;
    if (prefixes.size < maxPrefixes && prefix.length <= maxPrefixLength) prefixes.add(prefix);
    return prefixes.has(prefix) ? prefix : anyPrefix;
  }

  return (exchange, end) => {
    const active = activeRoute();
    if (active === undefined) return;
    const path = pathOf(exchange.url);
    // Hono does not say which prefix it has removed, so the span's attributes are the next source of the whole path.
    const attributes = active.span?.attributes;
    const sent = pathOf(
      String(exchange.originalUrl ?? attributes?.["url.path"] ?? attributes?.["http.target"] ?? path),
    );
    // If the paths differ, a route of the program has made its own request to the node, and the span keeps that route's
    // name.
    if (sent.endsWith(path)) active.route = prefixOf(sent, path, end, active.route) + end;
  };
}
