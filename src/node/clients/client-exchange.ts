/**
 * Sends one call of a client over HTTP until it is answered or its time is over. Sending it again is harmless, because
 * the call has a number (client.ts). Uses node:http, whose idle connections do not keep the process alive; according to
 * measurements, a call takes a quarter of the processor time that it takes with fetch.
 */
import { performance } from "node:perf_hooks";
import type { IncomingMessage, RequestOptions } from "node:http";
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { clearTimeout, LongTimer, setTimeout, wallMs } from "../../base/timers-node.ts";
import { failureText, rememberingLookup } from "../../transport/host-lookup.ts";
import { mayHaveRun } from "../../codec/outcome-bytes.ts";
import { isRetryAfterExact, parseRetryAfterMs, pauseWithinDeadlineMs } from "../../codec/retry-after.ts";
import type { ClientSettings } from "./client.ts";
import { decodeOutcome, statusHeader, valueMediaType } from "../http/http-protocol.ts";

/** Longer answers are cut off: 64 MiB is four of the largest messages. */
const maxAnswerBytes = 64 * 1024 * 1024;

/**
 * If the host's name was never found, give up after this long: most such names are typing errors. If it was found
 * before, the node is probably restarting.
 */
const unknownNameMs = 2_000;
/** If there is no connection after this long, try again: the host may have another address by now. */
const connectMs = 5_000;
/** This long before a call's deadline, the client probes whether the node is alive. */
const probeMs = 1_000;

type Try =
  /** `isForeign`: a proxy or `authenticate` has made the answer, and knows nothing of earlier tries. */
  | { readonly kind: "outcome"; readonly outcome: Outcome<unknown>; readonly isForeign?: boolean }
  /** A transient failure: the node is unreachable or not ready. `afterMs` is the server's Retry-After. */
  | {
      readonly kind: "again";
      readonly reason: string;
      readonly error?: unknown;
      readonly isNameMissing?: boolean;
      readonly afterMs?: number;
      /** Whether the call gives up if `afterMs` outlasts its deadline. */
      readonly isBinding?: boolean;
    }
  /** The time is over. The call was sent, and the node answers other requests. */
  | { readonly kind: "waiting" }
  /** A permanent failure, which a retry would not fix. */
  | { readonly kind: "never"; readonly reason: string; readonly error?: unknown };

/** All tries of one call. */
export interface CallTries {
  readonly timeoutMs: number;
  /** Set by `ask`: whether a try may have arrived, and the node has not answered the call. */
  mayStillWait: boolean;
}

export class Exchange {
  readonly #origin: URL;
  readonly #options: ClientSettings;
  readonly #address: RequestOptions;
  readonly #http: typeof import("node:http");
  readonly #noAnswer: string;
  #wasNameFound = false;
  #probe: Promise<boolean> | undefined;

  constructor(origin: URL, options: ClientSettings) {
    this.#origin = origin;
    this.#options = options;
    this.#noAnswer = `no answer within ${options.deadlineMs} ms`;
    const host = origin.hostname.replace(/^\[(.*)\]$/, "$1");
    // An `import` reads all exports of node:http, which also loads Node's fetch client (40 ms on Node 22).
    this.#http = process.getBuiltinModule(origin.protocol === "https:" ? "node:https" : "node:http") as never;
    const agent = new this.#http.Agent({
      keepAlive: true,
      maxSockets: options.maxConnections,
      maxFreeSockets: options.maxConnections,
      lookup: rememberingLookup(),
    });
    this.#address = { host, port: origin.port, method: "POST", agent };
  }

  /** `head`: the headers for each try, beside those for the body. */
  async ask(
    path: string,
    body: Buffer,
    tries: CallTries,
    head: () => Readonly<Record<string, string>>,
  ): Promise<Outcome<unknown>> {
    const { retryDelayMs } = this.#options;
    const begunMs = performance.now();
    const until = begunMs + tries.timeoutMs;
    let last = "";
    let cause: unknown;
    for (;;) {
      const result = await this.#try(path, body, head(), until - performance.now());
      const isNameMissing = result.kind === "again" && result.isNameMissing === true;
      this.#wasNameFound ||= !isNameMissing;
      if (result.kind === "outcome") {
        tries.mayStillWait &&= result.isForeign === true;
        return tries.mayStillWait ? mayHaveRun(result.outcome) : result.outcome;
      }
      if (result.kind === "waiting") {
        tries.mayStillWait = true;
        throw this.#stillWaiting(path, last);
      }
      // The deadline may end an attempt that has only just begun. The reason why the previous one failed then says
      // more.
      last = result.reason === this.#noAnswer && last !== "" ? `${result.reason}; before that: ${last}` : result.reason;
      cause = result.error ?? cause;
      tries.mayStillWait ||=
        !isNameMissing && (result.error as NodeJS.ErrnoException | undefined)?.code !== "ECONNREFUSED";
      if (result.kind === "never") break;
      const { afterMs = 0, isBinding = false } = result;
      const leftMs = until - performance.now();
      const backoffMs = Math.max(retryDelayMs, isBinding ? afterMs : pauseWithinDeadlineMs(afterMs, leftMs));
      if (backoffMs >= leftMs) break;
      if (!this.#wasNameFound && performance.now() - begunMs > unknownNameMs) break;
      await new Promise<void>((next) => new LongTimer(next, backoffMs));
    }
    throw new MaceKenError("MK_CLIENT_UNREACHABLE", `${this.#origin.origin}${path}: ${last}`, {
      cause,
      details: { url: `${this.#origin.origin}${path}`, reason: last },
    });
  }

  /**
   * Programs that compare the code with MK_CLIENT_UNREACHABLE get another one only if they ask for it. `earlier`: why the try before
   * has failed, if there was one. The node may refuse this try for the same reason, when nobody listens any more.
   */
  #stillWaiting(path: string, earlier: string): MaceKenError {
    const url = `${this.#origin.origin}${path}`;
    const details = { url, reason: this.#noAnswer };
    const before = earlier === "" ? "" : `; before that: ${earlier}`;
    const message = `${url}: ${this.#noAnswer}; the node is running, and the call is still waiting there${before}`;
    const cause = new MaceKenError("MK_CLIENT_WAITING", message, { details });
    if (this.#options.reportWaiting) return cause;
    return new MaceKenError("MK_CLIENT_UNREACHABLE", message, { cause, details, remedy: cause.remedy });
  }

  /**
   * An open connection proves nothing: the process may be suspended, or its machine gone. So the call is sent once more,
   * without its arguments, which a node of any version refuses at once, wherever it is mounted. Calls share one such request.
   */
  #isNodeThere(path: string, head: Readonly<Record<string, string>>, timeoutMs: number): Promise<boolean> {
    this.#probe ??= this.#try(path, Buffer.alloc(0), head, timeoutMs, true).then((result) => {
      this.#probe = undefined;
      const error = result.kind === "outcome" && !result.outcome.ok ? result.outcome.error : undefined;
      return error instanceof MaceKenError && error.code === "MK_HTTP_BAD_REQUEST";
    });
    return this.#probe;
  }

  #try(
    path: string,
    body: Buffer,
    head: Readonly<Record<string, string>>,
    timeoutMs: number,
    isProbe = false,
  ): Promise<Try> {
    return new Promise((resolve) => {
      const headers = { ...head, "content-type": valueMediaType, "content-length": body.length };
      // Calls that wait may be using all connections.
      const options = { ...this.#address, path, headers, ...(isProbe ? { agent: false } : undefined) };
      const request = this.#http.request(options, (response) => readAnswer(response, settle));
      let isWaiting = false;
      const lastMs = isProbe ? 0 : Math.max(0, Math.min(probeMs, timeoutMs / 2));
      const giveUp = (): void => {
        settle(isWaiting ? { kind: "waiting" } : { kind: "again", reason: this.#noAnswer });
        request.destroy();
      };
      let timer = new LongTimer(
        () => {
          timer = new LongTimer(giveUp, lastMs);
          if (!isProbe && request.writableFinished)
            void this.#isNodeThere(path, head, lastMs).then((isThere) => (isWaiting = isThere));
        },
        Math.max(1, timeoutMs - lastMs),
      );
      function settle(result: Try): void {
        timer.cancel();
        resolve(result);
      }
      request.on("error", (error: NodeJS.ErrnoException) =>
        settle({ kind: "again", reason: failureText(error), error, isNameMissing: error.code === "ENOTFOUND" }),
      );
      request.on("socket", (socket) => {
        if (!socket.connecting) return;
        const late = setTimeout(
          () => request.destroy(new Error(`no connection within ${connectMs / 1000} s`)),
          connectMs,
        );
        for (const event of ["connect", "close"]) socket.once(event, () => clearTimeout(late));
      });
      request.end(body);
    });
  }
}

function readAnswer(response: IncomingMessage, settle: (result: Try) => void): void {
  const pieces: Buffer[] = [];
  let length = 0;
  response.on("data", (piece: Buffer) => {
    length += piece.length;
    if (length <= maxAnswerBytes) pieces.push(piece);
    else {
      settle({ kind: "never", reason: `the answer is longer than ${maxAnswerBytes} bytes` });
      response.destroy();
    }
  });
  response.on("end", () =>
    settle(classifyResponse(response, pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces))),
  );
  response.on("error", (error) => settle({ kind: "again", reason: error.message, error }));
}

function classifyResponse(response: IncomingMessage, body: Buffer): Try {
  const status = response.statusCode!;
  const isOurs = response.headers["content-type"] === valueMediaType;
  // A proxy answers 502 or 504 if the node is away; 408 asks for the same request again.
  if (status === 408 || status === 502 || status === 504 || (status === 503 && !isOurs))
    return { kind: "again", reason: `HTTP status ${status}`, afterMs: askedPauseMs(response) };
  if (!isOurs) return classifyForeign(response, body.toString("utf8", 0, 200).replaceAll(/\s+/g, " ").trim());
  let outcome: Outcome<unknown>;
  try {
    outcome = decodeOutcome(body);
  } catch (error) {
    return { kind: "never", reason: `the answer cannot be read: ${(error as Error).message}`, error };
  }
  // The node's own Retry-After always names a second, and the cause is usually over much sooner.
  if (status === 503)
    return { kind: "again", reason: outcome.ok ? "HTTP status 503" : outcome.error.message, error: outcome.error };
  const chosen = Number(response.headers[statusHeader]);
  if (!outcome.ok && chosen >= 400 && chosen <= 599)
    Object.defineProperty(outcome.error, "status", { value: chosen, configurable: true });
  return { kind: "outcome", outcome };
}

function askedPauseMs({ headers }: IncomingMessage): number {
  return parseRetryAfterMs(headers["retry-after"], wallMs());
}

/** The answer is from another server, or from the program itself. `beginning` is the start of its body. */
function classifyForeign(response: IncomingMessage, beginning: string): Try {
  const status = response.statusCode!;
  const reason = `HTTP status ${status}: ${beginning}`;
  const refusal = (error: MaceKenError): Try => ({ kind: "outcome", outcome: { ok: false, error }, isForeign: true });
  if (status === 429) {
    const isBinding = isRetryAfterExact(response.headers["retry-after"]);
    return { kind: "again", reason, afterMs: askedPauseMs(response), isBinding };
  }
  if (status === 401 || status === 403) return refusal(new MaceKenError("MK_UNAUTHENTICATED", reason));
  if (status === 413 || status === 414 || status === 431) {
    const remedy = "Send smaller arguments or headers, or raise the limit of the server in front of the node.";
    return refusal(new MaceKenError("MK_TOO_LARGE", reason, { remedy }));
  }
  return { kind: "never", reason: `this is no answer of a MaceKen node: HTTP status ${status}, ${beginning}` };
}
