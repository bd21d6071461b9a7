/**
 * Ties the calls of a web page to their user. A page cannot see who is logged in, so answers name the user with a tag, and the
 * page sends that tag with each repetition of a call. The tag is a digest of the user's id, so all processes of a node agree
 * on it. It grants nothing: `authenticate` alone says who calls.
 */
import type { Caller, Repetition } from "../../kernel/contract/kernel-input.ts";
import { uncachedJsonHeaders, withHeaders } from "./http-answer.ts";
import type { HttpAnswer, HttpExchange, MessageHeaders } from "./http-exchange.ts";
import { isLivePath, ticketType } from "./http-live.ts";
import { userHeader, waitingParameter } from "./http-protocol.ts";
import type { Route } from "./router.ts";
import { digestOf } from "./user.ts";

const tagLength = 22;
const sentTag = new RegExp(`; *${userHeader}=([\\w-]+)`);

function tagOf({ id }: Caller): string {
  return digestOf(`user of a page ${id}`).slice(0, tagLength);
}

export function withUserTag(answer: HttpAnswer, caller: Caller | undefined): HttpAnswer {
  return caller === undefined ? answer : withHeaders(answer, userHeader, tagOf(caller));
}

/** What the parameters of `accept` say about a request with a key; undefined if they say nothing. */
export function repetitionOf({ accept }: MessageHeaders, caller: Caller | undefined): Repetition | undefined {
  if (accept === undefined || !accept.includes(";")) return undefined;
  const tag = sentTag.exec(accept)?.[1];
  const mustBeKnown = tag !== undefined && caller !== undefined && tag !== tagOf(caller);
  const reportWaiting = accept.includes(waitingParameter);
  return mustBeKnown || reportWaiting ? { mustBeKnown, reportWaiting } : undefined;
}

/** Whether a page asks only for its user's tag. A request for the ticket of a live query always has a query string. */
export function asksForUser({ method, url, headers }: HttpExchange, route: Route): boolean {
  return isLivePath(route) && method === "GET" && headers.accept === ticketType && !url.includes("?");
}

/** The answer to a page that asks for a ticket, or only for its user's tag. */
export function userAnswer(caller: Caller | undefined, ticket: string | null = null): HttpAnswer {
  return withUserTag({ status: 200, headers: uncachedJsonHeaders, body: JSON.stringify(ticket) }, caller);
}
