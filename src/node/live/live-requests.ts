/**
 * Handles the requests for live queries (http-live.ts lists them). Each query of a page is authenticated as if it were
 * its own GET. Loaded with the first such request.
 */
import { isDeepStrictEqual } from "node:util";
import { boundTo } from "../../base/async-context.ts";
import { MaceKenError, releaseTooOld } from "../../base/error.ts";
import type { Caller } from "../../kernel/contract/kernel-input.ts";
import type { Identified } from "../http/authenticate.ts";
import type { HttpAnswer, HttpExchange } from "../http/http-exchange.ts";
import { lastEventId, orComeAgain, ticketType, type Identify, type LiveEdge } from "../http/http-live.ts";
import { pathOf, queriedArguments, type Target } from "../http/http-request.ts";
import { userAnswer } from "../http/page-users.ts";
import type { NamedService } from "../http/router.ts";
import type { ListenRequest } from "./listener.ts";
import { Listeners } from "./listeners.ts";
import { type LiveAnswer, liveAnswer } from "./live-answer.ts";
import { Tickets } from "./tickets.ts";

const maxQuestions = 100;
/** The limit is small, because the body is read before any caller is authenticated. */
const maxBodyBytes = 64 * 1024;

interface PageQuestion extends Target {
  readonly args: string;
  readonly skipped: readonly number[] | undefined;
  readonly version: string | undefined;
}

export class LiveRequests {
  readonly listeners: Listeners;
  readonly #edge: LiveEdge;
  readonly #tickets: Tickets;

  constructor(edge: LiveEdge) {
    this.#edge = edge;
    this.listeners = new Listeners(edge);
    this.#tickets = new Tickets(edge.node);
  }

  question(exchange: HttpExchange, target: Target, caller: Caller | undefined, identify: Identify | undefined): void {
    const { service, method } = target;
    const giveTicket = (args: readonly unknown[]): void =>
      exchange.answer(userAnswer(caller, this.#tickets.for({ service, method, args: JSON.stringify(args) })));
    try {
      this.#requireReady();
      if (exchange.method === "POST") return this.#edge.readList(exchange, maxBodyBytes, giveTicket);
      const args = queriedArguments(exchange.url, this.#edge.limits.maxDepth);
      if (exchange.headers.accept === ticketType) return giveTicket(args);
      const [turn, version] = (lastEventId(exchange) ?? "").split(" ");
      const query = exchange.url.slice(pathOf(exchange.url).length);
      const recheck = identify && recheckOf(exchange, caller!, (onNative) => identify(target, query, onNative));
      const questions = [{ subscription: { service, method, args: JSON.stringify(args), caller }, version, recheck }];
      this.#begin(exchange, { kind: "single", questions, turn: Number(turn) });
    } catch (error) {
      exchange.answer(orComeAgain(exchange, this.#edge.refusal(error)));
    }
  }

  page(exchange: HttpExchange, identify: Identify | undefined): void {
    const edge = this.#edge;
    const query = new URLSearchParams(exchange.url.split("?")[1]);
    const listen = async (list: readonly unknown[]): Promise<void> => {
      this.#requireReady();
      if (list.length === 0) throw new MaceKenError("MK_HTTP_BAD_REQUEST", "the list of live queries is empty");
      if (list.length > maxQuestions)
        throw new MaceKenError("MK_TOO_LARGE", `a page listens to at most ${maxQuestions} questions`, {
          remedy: "Let one question answer for many things.",
        });
      const checked = list.map((each) => this.#checked(each));
      const questions = query.has("deltas")
        ? await Promise.all(checked.map((each) => this.#identified(exchange, each, identify)))
        : checked.map(({ version }) => ({ subscription: this.#refusalOfOldPage(), version }));
      this.#requireReady();
      const kind = query.has("poll") ? "poll" : "page";
      this.#begin(exchange, { kind, questions, turn: Number(query.get("turn")) });
    };
    edge.readList(exchange, maxBodyBytes, (list) => {
      listen(list).catch((error: unknown) => exchange.answer(edge.refusal(error)));
    });
  }

  /** Pages of 0.3.0 and earlier read no deltas. They show the refusal of a query, but would silently repeat a refused request. */
  #refusalOfOldPage(): LiveAnswer {
    return liveAnswer(
      this.#edge.refusal(releaseTooOld("this page", "it gets no live queries", "Load the page again.")),
    );
  }

  #requireReady(): void {
    const why = this.#edge.unavailableReason();
    if (why !== undefined) throw new MaceKenError("MK_HELD_BACK", why);
  }

  /** Errors: MK_HTTP_BAD_REQUEST. */
  #checked(given: unknown): PageQuestion {
    const [named, method, args, ticket, version, positions] = Array.isArray(given) ? (given as unknown[]) : [];
    if (!isNamedService(named) || typeof method !== "string" || !Array.isArray(args) || typeof ticket !== "string")
      throw new MaceKenError("MK_HTTP_BAD_REQUEST", "a live query is [service, message, arguments, ticket, version]");
    const { service } = this.#edge.routeOf(named, method);
    const question = { service, method, args: JSON.stringify(args) };
    if (!this.#tickets.isFor(question, ticket))
      throw new MaceKenError("MK_HTTP_BAD_REQUEST", "the ticket of a live query is too old, or is for another one");
    const skipped = Array.isArray(positions) ? positions.filter(Number.isInteger).slice(0, args.length) : undefined;
    return { ...question, skipped, version: typeof version === "string" ? version : undefined };
  }

  async #identified(
    exchange: HttpExchange,
    { version, ...question }: PageQuestion,
    identify: Identify | undefined,
  ): Promise<ListenRequest["questions"][number]> {
    if (identify === undefined) return { subscription: { ...question, caller: undefined }, version };
    const ask = (onNative?: () => void): Promise<Identified> =>
      identify(question, `?args=${encodeURIComponent(question.args)}`, onNative);
    const found = await ask();
    if ("caller" in found) {
      const { caller } = found;
      return { subscription: { ...question, caller }, version, recheck: recheckOf(exchange, caller, ask) };
    }
    // The page repeats a request that gets 503, but would take the refusal of one query as final.
    if (found.refusal === undefined && found.error.code === "MK_HELD_BACK") throw found.error;
    return {
      subscription: found.refusal ? refusedWith(found.refusal) : liveAnswer(this.#edge.refusal(found.error)),
      version,
    };
  }

  /** `turn` is the latest turn that the client knows. Only a standby can be behind it. */
  #begin(exchange: HttpExchange, request: ListenRequest): void {
    const known = Number.isSafeInteger(request.turn) && request.turn > 0 ? request.turn : 0;
    if (this.#edge.node.parts !== undefined)
      this.listeners.add(exchange, { ...request, turn: 0, shownTurn: known || 1 });
    else this.listeners.add(exchange, { ...request, turn: this.#edge.isStandby() ? known : 0 });
  }
}

/**
 * Returns a function that asks whether the request still has this caller, with the same rights. A framework's own request says who was
 * logged in when it came, so an answer that relies on it does not count: only a new request passes the framework's login again.
 */
function recheckOf(
  { context }: HttpExchange,
  caller: Caller,
  ask: (onNative: () => void) => Promise<Identified>,
): () => Promise<boolean> {
  return async () => {
    let usesNative = false;
    const found = await new Promise<Identified>(boundTo(context, (resolve) => resolve(ask(() => (usesNative = true)))));
    return !usesNative && "caller" in found && isDeepStrictEqual(found.caller, caller);
  };
}

function isNamedService(given: unknown): given is NamedService {
  if (!Array.isArray(given)) return typeof given === "string";
  return given.length > 0 && given.every((each) => typeof each === "string");
}

/** The Response of `authenticate` may be anything, and an event needs JSON. */
function refusedWith({ status }: HttpAnswer): LiveAnswer {
  const body = JSON.stringify({
    code: "MK_UNAUTHENTICATED",
    message: `\`authenticate\` answered with status ${status}`,
  });
  return liveAnswer({ status: status < 400 ? 401 : status, headers: [], body });
}
