/**
 * The options of `app(…).http({ … })`: what a program says about requests that arrive over HTTP. They are read in node/;
 * this file has no HTTP.
 */
import { MaceKenError } from "../base/error.ts";
import type { Rejection } from "../base/rejection.ts";
import { type OptionTypes, validateOptions } from "../base/options.ts";
import type { NodeClient } from "./node-client.ts";
import type { Identity } from "./turn-context.ts";

/** The platform's Request and Response, if their types are available: the folders without I/O are compiled without them. */
export type PlatformRequest = typeof globalThis extends { Request: { prototype: infer R } }
  ? R
  : {
      readonly method: string;
      readonly url: string;
      readonly headers: { get(name: string): string | null };
    };
export type PlatformResponse = typeof globalThis extends { Response: { prototype: infer R } }
  ? R
  : { readonly status: number };

type Caller<U> = (U & Identity) | PlatformResponse | undefined;

/**
 * The message that a request over HTTP asks for, and that runs if `authenticate` returns a user. Decide about rights with it rather than with the URL.
 * A key has several routes, which a proxy or a framework would have to know; this object is the same for all of them.
 *
 * `AskedMessage<express.Request>` gives `native` a type. In Next.js, pass the session as `node.fetch(request, await auth())`, or call
 * `cookies()` in `authenticate`. In Fastify, mount the node in the hook that has your login, or a later one. In Nest, guards do not run for
 * middleware, so call `node.middleware` in a controller, and add "openapi.json" to its paths if you serve that.
 * @example
 * const clerksOnly = ({ service, message }: AskedMessage) =>
 *   service === "orders" && message === "refund";
 */
export interface AskedMessage<Native = any> {
  /** The name of the service, as in its address. */
  readonly service: string;
  /** The key of a keyed service. For a kind it is the first parameter of the path, so one check covers an owner and all keys below it. */
  readonly key?: string;
  /** The kind of the key, such as "tickets". Undefined for named services. */
  readonly kind?: string;
  /** The decoded parameters of the kind's path, such as `{ org: "acme", id: "17" }`. */
  readonly params?: Readonly<Record<string, string>>;
  /** The name of the method. */
  readonly message: string;
  /**
   * The framework's own request, with the user or session that it has found: what `node.middleware` was given. With `node.fetch` it is the second argument,
   * such as Hono's context, or else the Request. Undefined on the node's own port.
   */
  readonly native?: Native | undefined;
}

/**
 * How an app is called over HTTP: the argument of `app(…).http`.
 * @example
 * app({ version: 1 }).http({
 *   authenticate: (request) => request.headers.get("x-user") ?? undefined,
 *   status: (rejection) => (rejection.message === "not found" ? 404 : 409),
 *   basePath: "/api",
 * });
 */
export interface HttpOptions<U, S = any> {
  /**
   * Returns the user who sends the request: a name, or an object with an `id`. Handlers get it as `this.turn.sender.user`. A request without a user
   * (undefined) is refused with 401, and a Response is sent as it is. Called before the body is read, so `request` has none. `asked` says which message
   * will run.
   *
   * If it throws, the caller gets 500, and the reason is noted for the operator only. If the error is that of a call which a node
   * has refused for the moment, such as MK_HELD_BACK, the caller gets 503. Idempotency keys belong to the user: if you add
   * `authenticate` to a running app, keys from before belong to nobody, and a repetition runs again.
   * @example
   * app({ version: 1 }).http({
   *   authenticate(request, { message }) {
   *     const user = request.headers.get("x-user") ?? undefined;
   *     return message === "refund" && user !== "cy"
   *       ? new Response("only cy may do this", { status: 403 })
   *       : user;
   *   },
   * });
   */
  authenticate?:
    | { method(request: PlatformRequest, asked: AskedMessage): Caller<U> | Promise<Caller<U>> }["method"]
    | undefined;
  /**
   * Answers the requests that no message has, such as webhooks and downloads. **`authenticate` is not called for them**, so each route
   * checks its caller itself. `node.client` calls services as the program, and reaches messages with `from: "program"` too.
   *
   * The body is a stream of the raw bytes, with the limits of all bodies. If the function throws the error of a call, the caller gets its
   * status, and for any other error 500.
   * @example
   * app({ version: 1 })
   *   .service("bank", () => new Bank())
   *   .http({
   *     fetch: async (request, node) =>
   *       new URL(request.url).pathname === "/balance.txt"
   *         ? new Response(String(await node.client("bank").balance("ann")))
   *         : new Response("No such path.", { status: 404 }),
   *   });
   */
  fetch?:
    | { method(request: PlatformRequest, node: NodeClient<S>): PlatformResponse | Promise<PlatformResponse> }["method"]
    | undefined;
  /** The HTTP status with which a Rejection is answered, from 400 to 599, also by a framework whose route has called a client. Default 409. */
  status?: { method(rejection: Rejection): number }["method"] | undefined;
  /** A path in front of `/SERVICE/METHOD`, where a framework mounts the node without removing it: "/api". */
  readonly basePath?: `/${string}` | undefined;
  /**
   * True gives each message exactly one URL, so that a rule for a path in a proxy or a framework cannot be bypassed. That URL is the base path, the
   * declared path of the kind, and the message, with each segment as `encodeURIComponent` writes it. Other spellings get MK_HTTP_NOT_FOUND, and the
   * keys `.` and `..` have no URL. The browser client learns the declared path from its first refusal, or from its option `paths`. Default: true.
   * @example
   * app({ version: 1 }).http({ exactPaths: true });
   */
  readonly exactPaths?: boolean | undefined;
  /**
   * Serves a description of all messages at `/openapi.json`. Default false.
   *
   * The document has `POST /SERVICE/METHOD` for each message that `from` opens to HTTP, with `Idempotency-Key` and the errors; for keyed services,
   * `/orgs/{org}/METHOD` . A message with `readOnly` also has `GET`, for one answer or a stream of events, whose `args` is a JSON text. Without the
   * schemas `args` and `answer`, any array and any answer are allowed. A Date is described as its text, and undefined as null.
   *
   * Zod 4, ArkType and all libraries with Standard JSON Schema are described; for Valibot, install `@valibot/to-json-schema`. Other schemas get
   * a warning and no type. Checks that JSON Schema cannot express, such as `refine`, are left out of the document, but the node still makes
   * them.
   *
   * For a typed client, run `openapi-typescript` on the document, and use `createClient<paths, "application/json">` of `openapi-fetch`.
   */
  readonly openapi?: boolean | OpenApiOptions | undefined;
}

/**
 * What an app adds to its OpenAPI document, and who may read that.
 * @example
 * app({ version: 1 }).http({ openapi: { title: "Shop", public: true } });
 */
export interface OpenApiOptions {
  /** Default: the name of the node. */
  readonly title?: string | undefined;
  /** Markdown for the top of the document. */
  readonly description?: string | undefined;
  /** Everybody may read the document. By default `authenticate` decides, which is asked about the message "openapi.json" of the service "". */
  readonly public?: boolean | undefined;
  /** The ways to log in, as OpenAPI writes them: `{ key: { type: "apiKey", in: "header", name: "x-key" } }`. Default with `authenticate`: a bearer token. */
  readonly securitySchemes?: Readonly<Record<string, object>> | undefined;
}

const openApiTypes: OptionTypes<OpenApiOptions> = {
  title: "a string",
  description: "a string",
  public: "a boolean",
  securitySchemes: "an object",
};

const httpOptionTypes: OptionTypes<HttpOptions<unknown>> = {
  authenticate: "a function",
  fetch: "a function",
  status: "a function",
  basePath: "a string",
  exactPaths: "a boolean",
  openapi: ["a boolean", openApiTypes],
};

/** Undefined if the app serves no document. */
export function openApiOptionsOf(http: HttpOptions<unknown> | undefined): OpenApiOptions | undefined {
  return http?.openapi === true ? {} : http?.openapi || undefined;
}

/** Errors: MK_APP_INVALID. */
export function checkedHttpOptions<U>(options: HttpOptions<U>): HttpOptions<U> {
  validateOptions("app(…).http", options, httpOptionTypes, "MK_APP_INVALID");
  const { basePath } = options;
  const path = basePath?.trim().replace(/\/$/, "");
  if (path !== undefined && (basePath?.trim() === "" || !/^(?:\/[^/?#]+)*$/.test(path)))
    throw new MaceKenError("MK_APP_INVALID", 'app(…).http needs a path such as "/api" as `basePath`', {
      remedy: 'Write app({ version }).http({ basePath: "/api" }).',
    });
  return path === basePath ? options : { ...options, basePath: (path || undefined) as typeof basePath };
}
