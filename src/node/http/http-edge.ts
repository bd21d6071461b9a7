/**
 * What HTTP requests mean, however they arrive: POST /SERVICE/METHOD becomes an external request, and its outcome the
 * answer; a message that only reads may also be asked with GET. Decides nothing about turns, keys or durability: as soon
 * as `submit` calls back, the answer may be sent (the kernel ensures K2). A client that disconnects cancels nothing. Limits
 * are in http-limits.ts, statuses in http-errors.ts, callers in authenticate.ts.
 */
import { boundTo } from "../../base/async-context.ts";
import { MaceKenError, releaseTooOld } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { keyTooLong } from "../../base/service-key.ts";
import { type CallStamp, stampIn } from "../../codec/call-stamp.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import {
  backpressureOutcome,
  type Caller,
  type ExternalRequest,
  type Repetition,
} from "../../kernel/contract/kernel-input.ts";
import { isPageKey } from "../../turn/state/request-keys.ts";
import type { AnswerCounts, LiveFigures } from "../../observe/state/metrics.ts";
import { rareNotes } from "../../observe/format/rare-notes.ts";
import { AppDefinition } from "../../service/app.ts";
import type { HttpOptions } from "../../service/http-options.ts";
import { effectsHeader, effectsIn } from "../effects/effect-context.ts";
import { labelOf } from "../watching/service-labels.ts";
import { errorAnswer, lostInJson, outcomeAnswer, refusalAnswer, withHeaders } from "./http-answer.ts";
import { nothingAt, probePaths, type AdminPages } from "./http-admin.ts";
import { statusChooser, type StatusChooser } from "./chosen-status.ts";
import type { HideBug } from "./hidden-bugs.ts";
import { isTooLarge, type BodyLimits, BodyMemory } from "./http-body.ts";
import { refusalStatusOf } from "./http-errors.ts";
import { identify, webRequest, type Identified } from "./authenticate.ts";
import {
  longBodyBytes,
  ParsedBody,
  type HttpAnswer,
  type HttpExchange,
  type HttpHandler,
  type MessageHeaders,
  type RefusedBody,
  type RequestHead,
} from "./http-exchange.ts";
import { parseArguments, parsedArguments, parseText, isTooHeavy, worstFactor } from "./json-arguments.ts";
import { defaultHttpLimits, type HttpLimits } from "./http-limits.ts";
import {
  isLivePage,
  isLiveQuestion,
  orComeAgain,
  ticketType,
  type Identify,
  type LiveEdge,
  type LiveHandler,
  type LiveNode,
} from "./http-live.ts";
import { ageHeader, decodeArgumentValues, turnHeader } from "./http-protocol.ts";
import { documentAnswer, documentPath, isForDocument } from "./http-openapi.ts";
import {
  answerFormat,
  bodyFormat,
  mayRepeat,
  pathOf,
  queriedArguments,
  requestKeyOf,
  skippedPositions,
  type BodyFormat,
  type RequestKey,
  noKey,
} from "./http-request.ts";
import { asksForUser, repetitionOf, userAnswer, withUserTag } from "./page-users.ts";
import { type ActiveRoute, type NameRoute, routeNamer } from "./route-names.ts";
import { Router, type Route } from "./router.ts";

export type SubmittedRequest = Omit<ExternalRequest, "kind" | "request">;

export interface EdgeOptions {
  /** Calls back as soon as the caller may know the outcome. Not with a promise, which costs more in a program that is traced. */
  submit(request: SubmittedRequest, answered: (outcome: Outcome<unknown>) => void): void;
  /**
   * Returns a function that says whether an Idempotency-Key is stored in a given spelling. Undefined if all spellings
   * mean the same.
   */
  knownKeys?(): ((key: string) => boolean) | undefined;
  /** The reason why requests get 503, while the node starts, stops or applies backpressure; undefined otherwise. */
  notReady(): string | undefined;
  /** Whether messages are accepted despite `notReady`, because `submit` passes them to the process that has the node. */
  forwards?(): boolean;
  /** On a standby that answers reads, the age of its state; undefined elsewhere. */
  ageMs?(): number | undefined;
  /** Whether a service has such a message, and whether that only reads. Default: every message exists and writes. */
  kindOf?(route: Route): MessageKind;
  /** Why callers over HTTP have no such message; undefined if they do, or if that is not known yet. */
  missing?(route: Route): MaceKenError | undefined;
  /** Returns the trace context of a request. Absent unless the program is traced. */
  readonly traceOf?: ((headers: MessageHeaders) => string | undefined) | undefined;
  /** Absent unless the program is traced. */
  readonly activeRoute?: ActiveRoute | undefined;
  /** Whether a service certainly has such a message. */
  isKnown?(route: Route): boolean;
  /** The app, for its keys and kinds. Default: one without keys. */
  readonly app?: AppDefinition | undefined;
  /** The argument of `app(…).http`. */
  readonly http?: HttpOptions<unknown> | undefined;
  /** The OpenAPI document, with this URL in front of its paths. Absent unless the app serves one. */
  readonly document?: ((server: string) => string) | undefined;
  /** The pages for operators, if they are on the port of the services. */
  readonly admin?: AdminPages | undefined;
  /** Absent if the edge serves no live queries. */
  readonly live?: LiveNode | undefined;
  readonly loadLive?: () => Promise<{ readonly LiveRequests: new (edge: LiveEdge) => LiveHandler }>;
  /** Absent in development and in tests, where callers see the texts of bugs. */
  readonly hideBug?: HideBug | undefined;
  /** Absent unless the app has `fetch`. */
  readonly runRoute?: RunRoute | undefined;
  /** Where answers to messages are counted. */
  readonly answers?: AnswerCounts;
  onNote?(note: Note): void;
  readonly limits?: Partial<HttpLimits>;
}

export type MessageKind = "writes" | "reads" | "unknown";

/** Given when a framework has passed the request on. `pass`: what to call if the request is not for a message. */
export interface Mount {
  readonly pass?: (() => void) | undefined;
}

/** Runs the app's `fetch` (clients/own-routes.ts). With `failures`, the edge answers in its place. */
export type RunRoute = (
  exchange: HttpExchange,
  mount: Mount | undefined,
  limits: BodyLimits,
  failures: { refuse(why: RefusedBody): void; fail(error: MaceKenError): void },
) => Promise<void>;

/** A request whose head has been read. */
interface Head {
  readonly target: Route;
  readonly format: BodyFormat;
  readonly caller: Caller | undefined;
  /** Whether this process is a standby, which only answers reads. */
  readonly isStandbyRead: boolean;
  readonly trace: string | undefined;
  /** The effects that wait for the answer. */
  readonly effects: string | undefined;
}

/** A standby whose state is older gives no live answers: a page would take them for fresh. */
const oldestLiveMs = 10_000;
const noBodyMemory =
  "requests in progress, and answers that clients have not read, use all the memory that is reserved for them";

export class HttpEdge implements HttpHandler {
  readonly limits: HttpLimits;
  /** The memory of all bodies that are being read or handled, and of long answers. */
  readonly memory: BodyMemory;
  /** A shorter body cannot be nested too deep, nor take too much memory. */
  readonly #shortText: number;
  readonly #options: EdgeOptions;
  readonly #http: HttpOptions<unknown>;
  /** Reports failures of the app's `authenticate`. Rate-limited, because any client can cause them. */
  readonly #noteAuthenticate: (note: Note) => void;
  readonly #noteUnheard: (note: Note) => void;
  readonly #statusOf: StatusChooser;
  readonly #app: AppDefinition;
  readonly #router: Router;
  readonly #nameRoute: NameRoute | undefined;
  /** Undefined until the first live query arrives. */
  #live: LiveHandler | undefined;

  constructor(options: EdgeOptions) {
    this.#options = options;
    const { onNote = () => {} } = options;
    this.#noteAuthenticate = rareNotes(onNote);
    this.#noteUnheard = rareNotes(onNote);
    this.#statusOf = statusChooser(options.http, onNote);
    this.#http = options.http ?? {};
    this.#app = options.app ?? new AppDefinition({ version: 1 });
    this.#router = new Router(this.#app, this.#http.basePath);
    this.#nameRoute = options.activeRoute && routeNamer(options.activeRoute, this.#http.basePath);
    this.limits = { ...defaultHttpLimits, ...options.limits };
    this.#shortText = Math.min(this.limits.maxDepth, this.limits.maxParsedBytes / worstFactor);
    this.memory = new BodyMemory(this.limits.maxBodiesBytes);
  }

  handle(exchange: HttpExchange, mount?: Mount): void {
    const { admin, document } = this.#options;
    const path = pathOf(exchange.url);
    const target = this.#router.find(path, exchange.url);
    if (target === undefined && mount === undefined && admin !== undefined && probePaths.includes(path))
      return admin.besideServices(exchange);
    if (document !== undefined && isForDocument(exchange, this.#http.basePath, mount?.pass !== undefined)) {
      this.#nameRoute?.(exchange, documentPath);
      const answering = documentAnswer(exchange, this.#http, document, this.#noteAuthenticate);
      return void answering.then((answer) => exchange.answer(answer));
    }
    const format = answerFormat(exchange.headers);
    const isPage = target !== undefined && isLivePage(exchange, target) && this.#options.live !== undefined;
    const isForUser = target !== undefined && asksForUser(exchange, target);
    // `client()` sends only messages, so it keeps the node's own errors.
    const mayBeRoute = this.#options.runRoute !== undefined && !isPage && !isForUser && format === "json";
    if (mayBeRoute && (target === undefined || this.#options.missing!(target) !== undefined))
      return this.#route(exchange, mount);
    if (!isPage && !isForUser && (exchange.method !== "POST" || mount?.pass !== undefined)) {
      const kind = target === undefined ? "unknown" : (this.#options.kindOf?.(target) ?? "writes");
      const methods = kind === "reads" ? ["GET", "HEAD", "POST"] : ["POST"];
      const isSupported = methods.includes(exchange.method);
      // A framework may have a route of its own there.
      if (mount?.pass !== undefined && (kind === "unknown" || !isSupported)) return mount.pass();
      if (target === undefined) return exchange.answer(nothingAt(path));
      if (!isSupported) {
        const remedy = remedyForMethod(target, kind);
        const error = new MaceKenError("MK_HTTP_METHOD", `${path} does not support ${exchange.method}`, { remedy });
        return exchange.answer(errorAnswer(error, { allow: methods.join(", ") }));
      }
    }
    if (this.#nameRoute !== undefined && target !== undefined)
      this.#nameRoute(exchange, isPage || isForUser ? "/-/live" : this.#templateOf(target));
    const fault = mount && exchange.fault;
    if (fault !== undefined) return exchange.answer(refusalAnswer(fault, exchange.headers), true);
    if (isPage) return this.#withLive(exchange, (live) => live.page(exchange, this.#identifier(exchange, mount)));
    const why = this.#whyNotReady();
    const isStandbyRead = why !== undefined && this.#options.ageMs?.() !== undefined;
    if (why !== undefined && !isStandbyRead)
      return this.#refuseOrDefer(exchange, new MaceKenError("MK_HELD_BACK", why), format);
    if (target === undefined)
      return this.#refuse(exchange, new MaceKenError("MK_HTTP_NOT_FOUND", `there is nothing at ${path}`), format);
    if (target.refusal !== undefined) return this.#refuse(exchange, target.refusal, format);
    if (this.#http.exactPaths !== false && !isForUser) {
      const refusal = this.#router.refusalOfSpelling(path, target, mount !== undefined);
      if (refusal !== undefined) return this.#refuse(exchange, refusal, format);
    }
    const trace = this.#options.traceOf?.(exchange.headers);
    const effects = effectsIn(exchange.headers[effectsHeader]);
    const head: Head = { target, format, caller: undefined, isStandbyRead, trace, effects };
    if (this.#http.authenticate === undefined) return this.#message(exchange, head);
    void this.#identify(exchange, mount, target, () => exchange.head).then((found) => {
      if ("caller" in found) this.#message(exchange, { ...head, caller: found.caller }, mount);
      else if (found.refusal !== undefined) exchange.answer(this.#counted(found.refusal));
      else this.#refuseOrDefer(exchange, found.error, format);
    });
  }

  #whyNotReady(): string | undefined {
    return this.#options.forwards?.() === true ? undefined : this.#options.notReady();
  }

  #identify(
    exchange: HttpExchange,
    mount: Mount | undefined,
    target: Route,
    head: () => RequestHead,
    onNative?: () => void,
  ): Promise<Identified> {
    const asked = this.#router.askedMessage(target);
    if (asked === undefined) return Promise.resolve({ refusal: undefined, error: keyTooLong() });
    // Not enumerable: programs log `asked`, and keep it with the user.
    const get = (): unknown => {
      onNative?.();
      return exchange.native;
    };
    if (mount !== undefined) Object.defineProperty(asked, "native", onNative ? { get } : { value: exchange.native });
    const makeRequest = (): Request =>
      webRequest(head(), this.#router.canonicalPath(target), target.depth, this.#http.basePath);
    return identify(makeRequest, asked, this.#http.authenticate!, this.#noteAuthenticate);
  }

  #route(exchange: HttpExchange, mount: Mount | undefined): void {
    const fault = mount && exchange.fault;
    if (fault !== undefined) return exchange.answer(refusalAnswer(fault, exchange.headers), true);
    const why = this.#whyNotReady();
    if (why !== undefined) return this.#refuse(exchange, new MaceKenError("MK_HELD_BACK", why), "json");
    const limits = { maxBytes: this.limits.maxBodyBytes, memory: this.memory };
    void this.#options.runRoute!(exchange, mount, limits, {
      refuse: (reason) => this.#refuseBody(exchange, reason, "json", true),
      fail: (error) => exchange.answer(this.#counted(this.#outcomeAnswer({ ok: false, error }, "json"))),
    });
  }

  // ---- live answers

  get liveFigures(): LiveFigures | undefined {
    return this.#live?.listeners.figures;
  }

  /** Ends all live streams. Their clients reconnect, and so reach the process that has the node by then. */
  endListeners(): void {
    this.#live?.listeners.endAll();
  }

  #withLive(exchange: HttpExchange, use: (live: LiveHandler) => void): void {
    if (this.#live !== undefined) return use(this.#live);
    void this.#options.loadLive!().then(
      ({ LiveRequests }) => {
        this.#live ??= new LiveRequests(this.#liveEdge());
        use(this.#live);
      },
      (error: unknown) => this.#refuse(exchange, error, "json"),
    );
  }

  #liveEdge(): LiveEdge {
    const { live, notReady, ageMs, onNote = () => {} } = this.#options;
    return {
      node: live!,
      limits: this.limits,
      memory: this.memory,
      ownerOf: (service) => this.#app.ownerOf(service),
      labelOf: (service) => labelOf(this.#app, this.#app.nameOf(service) ?? service),
      routeOf: (service, method) => this.#router.ofQuery(service, method),
      unavailableReason: () => ((ageMs?.() ?? Infinity) < oldestLiveMs ? undefined : notReady()),
      isStandby: () => ageMs?.() !== undefined,
      hasLists: this.#app.kinds.lists.size > 0,
      readList: (exchange, maxBytes, done) => this.#readList(exchange, maxBytes, done),
      answerOf: (outcome) => this.#outcomeAnswer(outcome, "json"),
      refusal: (error) => this.#refusal(error, "json", false),
      onNote,
    };
  }

  #identifier(exchange: HttpExchange, mount: Mount | undefined): Identify | undefined {
    if (this.#http.authenticate === undefined) return undefined;
    // Keep the head now, because the exchange drops it when the body has been read.
    const { head } = exchange;
    const path = head.url.split("?", 1)[0]!;
    return (target, query, onNative) =>
      this.#identify(exchange, mount, target, () => ({ ...head, method: "GET", url: path + query }), onNative);
  }

  #readList(exchange: HttpExchange, maxBytes: number, done: (list: readonly unknown[]) => void): void {
    const attempt = (action: () => void): void => {
      try {
        action();
      } catch (error) {
        this.#refuse(exchange, error, "json", false);
      }
    };
    attempt(() => {
      if (exchange.headers["content-type"] !== ticketType) bodyFormat(exchange.headers);
      exchange.readBody(
        { maxBytes, memory: this.memory },
        boundTo(exchange.context, (body) => attempt(() => done(this.#argumentsIn(body, "json")))),
        (why) => exchange.answer(this.#refusal(bodyError(why, maxBytes), "json", false), true),
      );
    });
  }

  // ---- messages

  isProbe(url: string): boolean {
    return this.#options.admin !== undefined && probePaths.includes(pathOf(url));
  }

  #templateOf(route: Route): string {
    return this.#router.template(route, this.#options.isKnown?.(route) === true);
  }

  #message(exchange: HttpExchange, head: Head, mount?: Mount): void {
    const { format } = head;
    if (asksForUser(exchange, head.target)) return exchange.answer(userAnswer(head.caller));
    if (isLiveQuestion(exchange) && this.#options.live !== undefined)
      return this.#withLive(exchange, (live) =>
        live.question(exchange, head.target, head.caller, this.#identifier(exchange, mount)),
      );
    try {
      if (exchange.method !== "POST")
        return this.#submit(exchange, head, noKey, queriedArguments(exchange.url, this.limits.maxDepth));
      const bodyIs = bodyFormat(exchange.headers);
      const key = requestKeyOf(exchange.headers, head.caller === undefined ? this.#options.knownKeys?.() : undefined);
      // The headers are gone when the body has been read.
      const isRepeated = key.key !== undefined || key.session !== undefined;
      const repetition = key.key === undefined ? undefined : repetitionOf(exchange.headers, head.caller);
      const skipped = skippedPositions(exchange.headers);
      const stamp = isRepeated ? stampIn(exchange.headers.accept) : undefined;
      if (key.session !== undefined && stamp === undefined)
        return this.#refuse(exchange, releaseTooOld("this client", "update it to call this node"), format, isRepeated);
      if (isTooLarge(Number(exchange.headers["content-length"]), this.limits.maxBodyBytes))
        return this.#refuseBody(exchange, "tooLarge", format, isRepeated);
      const missing = exchange.awaitsContinue === true ? this.#options.missing?.(head.target) : undefined;
      if (missing !== undefined) return this.#refuse(exchange, missing, format, isRepeated);
      exchange.readBody(
        { maxBytes: this.limits.maxBodyBytes, memory: this.memory, outlastsClient: isRepeated },
        boundTo(exchange.context, (body) => {
          let args: readonly unknown[];
          try {
            args = this.#argumentsIn(body, bodyIs);
          } catch (error) {
            return this.#refuse(exchange, error, format, isRepeated);
          }
          this.#submit(exchange, head, key, args, repetition, skipped, stamp);
        }),
        boundTo(exchange.context, (why) => this.#refuseBody(exchange, why, format, isRepeated)),
      );
    } catch (error) {
      this.#refuse(exchange, error, format);
    }
  }

  #argumentsIn(given: Buffer | string | ParsedBody, format: BodyFormat): readonly unknown[] {
    const { maxDepth, maxParsedBytes } = this.limits;
    const isText = typeof given === "string";
    if (isText && format === "json" && given.length <= this.#shortText) return parseText(given);
    const body = isText ? Buffer.from(given) : given;
    if (body instanceof ParsedBody) return parsedArguments(body.value, maxDepth);
    if (format === "value") return decodeArgumentValues(body);
    if (isTooHeavy(body, maxParsedBytes)) throw tooHeavy();
    return parseArguments(body, maxDepth);
  }

  #submit(
    exchange: HttpExchange,
    { target, format, caller, isStandbyRead, trace, effects }: Head,
    { key, session }: RequestKey,
    args: readonly unknown[],
    repetition?: Repetition,
    skipped?: readonly number[],
    stamp?: CallStamp,
  ): void {
    const { service, method } = target;
    // Another process may run the request, and cannot call `backpressure`.
    const why = this.#backpressure();
    if (why !== undefined)
      return exchange.answer(this.#counted(this.#answerTo(backpressureOutcome({ key, session }, why), format, true)));
    const via = session === undefined ? "http" : "client";
    // An answer that JSON cannot represent undoes the request.
    const accepts = format === "json" ? this.#acceptsJson : undefined;
    const mustRead = exchange.method !== "POST";
    const { context } = exchange;
    // The fields are listed, because a spread here costs a few percent of a request.
    const request = {
      service,
      method,
      args,
      key,
      repetition,
      skipped,
      stamp,
      session,
      accepts,
      backpressure: this.#backpressure,
      mustRead,
      via,
      caller,
      trace,
      context,
      effects,
    } as const;
    const answered = (outcome: Outcome<unknown>): void => {
      const isRepeatable = mustRead || key !== undefined || session !== undefined;
      let answer = this.#counted(this.#answerTo(outcome, format, isRepeatable));
      if (answer.status === 503 && isRepeatable && !mustRead && exchange.isAbandoned === true)
        this.#noteUnheard(unheardRefusal(this.#templateOf(target), outcome));
      if (caller !== undefined && key !== undefined && isPageKey(key)) answer = withUserTag(answer, caller);
      if (isStandbyRead) return exchange.answer(withAge(answer, this.#options.ageMs!()));
      exchange.answer(mustRead ? withNoStore(answer) : key === undefined ? answer : withTurn(answer, this.#options));
    };
    this.#options.submit(request, boundTo(context, answered));
  }

  readonly #backpressure = (): string | undefined =>
    this.memory.usedBytes > this.limits.maxUnreadBytes ? noBodyMemory : undefined;

  /** Backpressure cannot stop the answers of suspended calls and of other parts, so these have a limit here. */
  #answerTo(outcome: Outcome<unknown>, format: BodyFormat, isRepeatable: boolean): HttpAnswer {
    const answer = this.#outcomeAnswer(outcome, format, this.limits.maxJsonTextLength);
    if (answer.body.length < longBodyBytes || this.memory.usedBytes <= 2 * this.limits.maxUnreadBytes) return answer;
    return errorAnswer(droppedAnswer(isRepeatable), { format });
  }

  #outcomeAnswer(outcome: Outcome<unknown>, format: BodyFormat, maxTextLength?: number): HttpAnswer {
    if (outcome.ok) return outcomeAnswer(outcome, { format, maxDepth: this.limits.maxDepth }, maxTextLength);
    const { error } = outcome;
    if (!(error instanceof MaceKenError)) return errorAnswer(error, { format, chosen: this.#statusOf(error) });
    // The turn may have found that a GET is for a message that writes.
    const allow = error.code === "MK_HTTP_METHOD" ? "POST" : undefined;
    return errorAnswer(this.#options.hideBug?.(error) ?? error, { format, allow });
  }

  readonly #acceptsJson = (value: unknown): MaceKenError | undefined => lostInJson(value, this.limits.maxDepth);

  #refuse(exchange: HttpExchange, error: unknown, format: BodyFormat, isRepeated = mayRepeat(exchange.headers)): void {
    exchange.answer(this.#refusal(error, format, isRepeated));
  }

  #refuseOrDefer(exchange: HttpExchange, error: MaceKenError, format: BodyFormat): void {
    exchange.answer(orComeAgain(exchange, this.#refusal(error, format, mayRepeat(exchange.headers))));
  }

  #refuseBody(exchange: HttpExchange, why: RefusedBody, format: BodyFormat, isRepeated: boolean): void {
    exchange.answer(this.#refusal(bodyError(why, this.limits.maxBodyBytes), format, isRepeated), true);
  }

  #refusal(error: unknown, format: BodyFormat, isRepeated: boolean): HttpAnswer {
    // Any other error is a bug in MaceKen, and must end the node and not only this request.
    if (!(error instanceof MaceKenError)) throw error;
    return this.#counted(errorAnswer(error, { format, status: refusalStatusOf(error), isRepeated }));
  }

  #counted(answer: HttpAnswer): HttpAnswer {
    const { answers } = this.#options;
    if (answers === undefined) return answer;
    if (answer.status < 400) answers.ok++;
    else if (answer.status < 500) answers.refused++;
    else if (answer.status === 503) answers.unavailable++;
    else answers.failed++;
    return answer;
  }
}

function withAge(answer: HttpAnswer, ageMs: number | undefined): HttpAnswer {
  return withNoStore(ageMs === undefined ? answer : withHeaders(answer, ageHeader, String(ageMs)));
}

function withTurn(answer: HttpAnswer, { live: node, forwards }: EdgeOptions): HttpAnswer {
  if (node === undefined) return answer;
  const turn = node.parts === undefined && forwards?.() !== true ? String(node.turn()) : "-1";
  return withHeaders(answer, turnHeader, turn);
}

/** Forbids caching. Caches may otherwise keep the answer to a GET for as long as they like. */
function withNoStore(answer: HttpAnswer): HttpAnswer {
  return withHeaders(answer, "cache-control", "no-store");
}

function bodyError(why: RefusedBody, maxBytes: number): MaceKenError {
  if (why === "unreadable") return new MaceKenError("MK_HTTP_BAD_REQUEST", "the body did not arrive completely");
  if (why === "tooLarge")
    return new MaceKenError("MK_TOO_LARGE", `the body is longer than ${maxBytes} bytes`, {
      remedy: "Send a smaller body.",
    });
  return new MaceKenError("MK_HELD_BACK", noBodyMemory);
}

/** Status 503 asks the client to send the request again, so a request that would then run twice must not get it. */
function droppedAnswer(isRepeatable: boolean): MaceKenError {
  const message = `the request was carried out, but its answer cannot be sent: ${noBodyMemory}`;
  if (isRepeatable) return new MaceKenError("MK_HELD_BACK", message, { certainlyDidNotRun: false });
  const remedy = "Send such requests with an Idempotency-Key, so that you can ask for the answer again.";
  return new MaceKenError("MK_HTTP_NOT_ACCEPTABLE", message, { remedy, certainlyDidNotRun: false });
}

function unheardRefusal(what: string, { error }: Outcome<unknown>): Note {
  const why = error?.message ?? noBodyMemory;
  const message = `a call of ${what} was refused after its client had stopped waiting, and may not have run: ${why}`;
  return { level: "warn", message };
}

function tooHeavy(): MaceKenError {
  return new MaceKenError("MK_TOO_LARGE", "the body has so many values that it would not fit into the node's memory", {
    remedy: "Send it in several requests, or start the node with a larger --max-old-space-size.",
  });
}

/** A path that names no message gets 405 too, because programs may rely on that status. */
function remedyForMethod({ method }: Route, kind: MessageKind): string {
  if (kind !== "unknown") return "Use POST. GET works only for messages that are declared `readOnly`.";
  if (!probePaths.includes(`/${method}`)) return "Check the path, which names no message. Messages are sent with POST.";
  return `Only messages are served below this path. Ask for /${method} on the node's port \`admin\`, or on its port \`http\` if it has no such port. A framework can mount \`node.admin\`.`;
}
