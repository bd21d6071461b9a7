/** The answer to a live query as clients get it: JSON, with a version. The version is a hash, so it is the same in every process. */
import { createHash } from "node:crypto";
import type { Outcome } from "../../base/rejection.ts";
import type { HttpAnswer } from "../http/http-exchange.ts";

export interface LiveAnswer {
  /** The status that a GET would have got. */
  readonly status: number;
  /** The value if the status is 200, and otherwise the error. */
  readonly text: string;
  readonly version: string;
}

/** What a GET would get for this outcome. */
export type AnswerOf = (outcome: Outcome<unknown>) => HttpAnswer;

/** Returns `before` if that is the same. */
export function liveAnswer({ status, body }: HttpAnswer, before?: LiveAnswer): LiveAnswer {
  const text = body as string;
  if (before?.status === status && before.text === text) return before;
  return { status, text, version: hashOf(`${status}${text}`) };
}

export function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("base64url").slice(0, 16);
}

/** Says why a query has no answer for now. It has no version, because a page keeps its last answer beside it. */
export function outageOf({ status, body }: HttpAnswer): LiveAnswer {
  return { status, text: body as string, version: "" };
}

export function isOutageAnswer({ version }: LiveAnswer): boolean {
  return version === "";
}

/** Whether a query was refused, so that its answer stands in its place. */
export function isAnswer(queryOrAnswer: object): queryOrAnswer is LiveAnswer {
  return "text" in queryOrAnswer;
}
