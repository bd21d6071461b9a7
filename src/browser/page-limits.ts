/** Keeps a page's request within the node's limits (node/live/live-requests.ts), so that only the queries beyond them fail. */
import { CallError } from "./call-error.ts";
import type { WatchedQuery } from "./question.ts";

const maxQuestions = 100;
const maxBytes = 64 * 1024;
/** The ticket and the version take at most this much more than the names of the properties that are counted. */
const extraBytes = 40;

const tooMany = new CallError(
  413,
  {
    code: "MK_TOO_LARGE",
    message: "a page listens to at most 100 questions, with 64 KB in all",
    remedy: "Let one question answer for many things, or shorten the arguments.",
  },
  true,
);

/** Returns the queries that fit, and refuses the others. Earlier ones come first. */
export function withinLimits(questions: Iterable<WatchedQuery>): WatchedQuery[] {
  const fitting: WatchedQuery[] = [];
  let freeBytes = maxBytes;
  for (const question of questions) {
    const bytes =
      fitting.length < maxQuestions
        ? new TextEncoder().encode(JSON.stringify(question.asked)).length + extraBytes
        : Infinity;
    if (bytes > freeBytes) question.refuse(tooMany);
    else {
      freeBytes -= bytes;
      fitting.push(question);
    }
  }
  return fitting;
}
