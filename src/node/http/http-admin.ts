/**
 * The pages for operators and their tools. GET /livez, /readyz and /metrics are on the port of the services, unless the node
 * has a port of its own for them (`--admin`). That port, and `node.admin`, also have the dashboard: its page, which holds no
 * data, and POST /ask, which answers the page's questions to those who may see and do everything (admin-access.ts).
 * POST /find and POST /history each answer only one of them, and also to the pages of other nodes.
 */
import { MaceKenError } from "../../base/error.ts";
import { textIfReadable } from "../../system/files.ts";
import { allowsOrigin, refusalOf, type AdminAccess, type QuestionRoute } from "./admin-access.ts";
import { errorAnswer, textAnswer, uncachedJsonHeaders, withHeaders } from "./http-answer.ts";
import { BodyMemory } from "./http-body.ts";
import { ParsedBody, type HttpAnswer, type HttpExchange } from "./http-exchange.ts";
import { bodyFormat, pathOf } from "./http-request.ts";
import { type ActiveRoute, type NameRoute, routeNamer } from "./route-names.ts";

const metricsType = "text/plain; version=0.0.4; charset=utf-8";

export interface AdminOptions {
  /** The name of the node. */
  readonly name: string;
  /** The reason why the node is not ready for requests; undefined when it is. */
  notReady(): string | undefined;
  /** Whether the node still serves, but only until its running effects have finished. */
  isStopping?(): boolean;
  /** Whether this process is a standby that could take over at once. */
  isStandby?(): boolean;
  metrics(): string;
  /** In a node with parts, `handle` answers with this instead of `metrics`. */
  readonly metricsOfParts?: (() => Promise<string>) | undefined;
  /** Answers a question of the dashboard's page with JSON. Errors: those that the page shows. */
  ask(question: unknown): Promise<string>;
  /** Who may use `node.admin`, and who may read /metrics on the port of the services. Default: everybody. */
  readonly mountedAccess?: AdminAccess;
  readonly metricsAccess?: AdminAccess;
  /** Absent unless the program is traced. */
  readonly activeRoute?: ActiveRoute | undefined;
}

/** The page has its own content security policy. These headers add the rules that a page cannot set for itself. */
const pageHeaders = [
  ...["content-type", "text/html; charset=utf-8", "cache-control", "no-cache"],
  ...["content-security-policy", "frame-ancestors 'none'", "x-content-type-options", "nosniff"],
  ...["referrer-policy", "no-referrer"],
];
const preflightHeaders = ["access-control-allow-headers", "authorization, content-type"];
const maxQuestionBytes = 64 * 1024;

export const probePaths: readonly string[] = ["/livez", "/readyz", "/metrics"];

export class AdminPages {
  readonly #options: AdminOptions;
  readonly #memory = new BodyMemory(64 * maxQuestionBytes);
  readonly #nameRoute: NameRoute | undefined;
  #page: string | undefined;

  constructor(options: AdminOptions) {
    this.#options = options;
    this.#nameRoute = options.activeRoute && routeNamer(options.activeRoute);
  }

  /** Whether `handle` answers the URL with one of the `probePaths`. */
  isProbe(url: string): boolean {
    return probePaths.includes(lastSegment(pathOf(url)));
  }

  /**
   * Handles a request to `node.admin`. Some frameworks leave the path of the
   * mount in the URL, and Next.js removes a slash at its end. So the dashboard is also at `/admin`, and at any other
   * path that a browser opens. `pass`: what to call instead, if the framework has other routes to try.
   */
  mounted(exchange: HttpExchange, pass?: () => void): void {
    const page = lastSegment(pathOf(exchange.url));
    // A program may have a route of that name beside the dashboard. Our clients always say which node they mean.
    const isHistory =
      page === "/history" && exchange.method === "POST" && (pass === undefined || /\?(node=|own$)/.test(exchange.url));
    const { mountedAccess = "open" } = this.#options;
    if (this.#isPage(page) || isHistory) return this.handle(exchange, mountedAccess, mountedAccess);
    if (pass !== undefined) return pass();
    const isDashboard = page === "/admin" || exchange.headers.accept?.includes("text/html") === true;
    exchange.answer(isDashboard ? this.answer("/", exchange) : nothingAt(pathOf(exchange.url)));
  }

  /** Handles a request for one of the `probePaths` on the port of the services. */
  besideServices(exchange: HttpExchange): void {
    this.handle(exchange, "closed", this.#options.metricsAccess);
  }

  /** A framework or a proxy may have put the pages below any path, so only its last part counts. */
  handle(exchange: HttpExchange, access: AdminAccess, metricsAccess: AdminAccess = "open"): void {
    const path = pathOf(exchange.url);
    const page = lastSegment(path);
    if (this.#isPage(page) || page === "/history") this.#nameRoute?.(exchange, page);
    const { metricsOfParts } = this.#options;
    const refusal = page === "/metrics" && metricsAccess !== "open" && refusalOf(exchange.allHeaders(), metricsAccess);
    if (refusal) exchange.answer(errorAnswer(refusal));
    else if (page === "/metrics" && metricsOfParts !== undefined && ["GET", "HEAD"].includes(exchange.method))
      void metricsOfParts().then((body) => exchange.answer(textAnswer(metricsType, body)));
    else if (page === "/find" || page === "/history") this.#askAcrossNodes(exchange, access, page);
    else if (page === "/ask" && exchange.method === "POST")
      this.#ask(exchange, access, page, (answer) => exchange.answer(answer));
    else if (page === "/ask") exchange.answer(wrongMethod(exchange, "POST"));
    else exchange.answer(page === "/" || probePaths.includes(page) ? this.answer(page, exchange) : nothingAt(path));
  }

  #isPage(page: string): boolean {
    return page === "/" || page === "/ask" || page === "/find" || probePaths.includes(page);
  }

  answer(page: string, { method, url }: Pick<HttpExchange, "method" | "url">): HttpAnswer {
    if (method !== "GET" && method !== "HEAD") return wrongMethod({ url: page, method }, "GET, HEAD");
    if (page === "/") {
      this.#page ??= readPage();
      return { status: 200, headers: pageHeaders, body: this.#page };
    }
    if (page === "/livez") return textAnswer("text/plain", "ok\n");
    if (page === "/readyz") {
      const why = this.#options.notReady() ?? (this.#options.isStopping?.() ? "the node is stopping" : undefined);
      if (why !== undefined && url.endsWith("?standby") && this.#options.isStandby?.() === true)
        return textAnswer("text/plain", "standby\n");
      if (why !== undefined) return errorAnswer(new MaceKenError("MK_HELD_BACK", why));
      return textAnswer("text/plain", "ready\n");
    }
    return textAnswer(metricsType, this.#options.metrics());
  }

  /** `?node=NAME` says which node is meant, so that a client learns of a wrong address before it sends a token. */
  #askAcrossNodes(exchange: HttpExchange, access: AdminAccess, route: QuestionRoute): void {
    const headers = exchange.allHeaders();
    const shared = allowsOrigin(headers, access)
      ? ["access-control-allow-origin", headers.origin!, "vary", "origin"]
      : [];
    const send = (answer: HttpAnswer): void => exchange.answer(withHeaders(answer, ...shared));
    const meant = new URLSearchParams(exchange.url.split("?")[1]).get("node");
    if (exchange.method === "OPTIONS") send({ status: 200, headers: preflightHeaders, body: "" });
    else if (exchange.method !== "POST") send(wrongMethod(exchange, "POST, OPTIONS"));
    else if (meant !== null && meant !== this.#options.name) {
      const remedy = "Check the address: it is that of --admin.";
      const error = new MaceKenError("MK_HTTP_NOT_FOUND", "another node has this address", { remedy });
      send(errorAnswer(error, { status: 421 }));
    } else this.#ask(exchange, access, route, send);
  }

  #ask(exchange: HttpExchange, access: AdminAccess, route: QuestionRoute, send: (answer: HttpAnswer) => void): void {
    const refuse = (error: unknown): void => {
      // Any other error is a bug in MaceKen, and must end the node and not only this request.
      if (!(error instanceof MaceKenError)) throw error;
      const isBadQuery = route === "/history" && error.code === "MK_USAGE";
      send(errorAnswer(error, isBadQuery ? { status: 400 } : {}));
    };
    const refusal = refusalOf(exchange.allHeaders(), access, route, this.#options.name);
    if (refusal !== undefined) return refuse(refusal);
    try {
      bodyFormat(exchange.headers);
    } catch (error) {
      return refuse(error);
    }
    const answer = async (body: Buffer | string | ParsedBody): Promise<void> => {
      const question = questionAt(route, body instanceof ParsedBody ? body.value : parse(body));
      send({ status: 200, headers: uncachedJsonHeaders, body: await this.#options.ask(question) });
    };
    exchange.readBody(
      { maxBytes: maxQuestionBytes, memory: this.#memory },
      (body) => void answer(body).catch(refuse),
      (why) =>
        refuse(new MaceKenError(why === "tooLarge" ? "MK_TOO_LARGE" : "MK_HTTP_BAD_REQUEST", `the body is ${why}`)),
    );
  }
}

/** Only "/ask" lets its client choose the command. */
function questionAt(route: QuestionRoute, body: unknown): unknown {
  if (route === "/ask") return body;
  const { word, key, limit, before, call } = Object(body) as Readonly<Record<string, unknown>>;
  if (route === "/find") return { command: "find", word };
  return call === undefined ? { command: "history", key, limit, before } : { command: "history of call", key, call };
}

function lastSegment(path: string): string {
  return path.slice(path.lastIndexOf("/"));
}

function parse(body: Buffer | string): unknown {
  try {
    return JSON.parse(body.toString()) as unknown;
  } catch {
    throw new MaceKenError("MK_HTTP_BAD_REQUEST", "the body is not JSON");
  }
}

/** The build puts the page beside this file. */
function readPage(): string {
  return (
    textIfReadable(new URL("./dashboard.html", import.meta.url)) ??
    "<!doctype html><title>MaceKen</title><p>The dashboard is a file of the package maceken. It is missing, because a bundler has packed the code without it: leave maceken out of the bundle."
  );
}

function wrongMethod({ url, method }: Pick<HttpExchange, "url" | "method">, allow: string): HttpAnswer {
  const error = new MaceKenError("MK_HTTP_METHOD", `${pathOf(url)} does not support ${method}`);
  return errorAnswer(error, { allow });
}

export function nothingAt(path: string): HttpAnswer {
  return errorAnswer(new MaceKenError("MK_HTTP_NOT_FOUND", `there is nothing at ${path}`));
}
