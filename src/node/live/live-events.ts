/** The text of server-sent events. browser/event-stream.ts reads those for pages. */
import type { LiveAnswer } from "./live-answer.ts";
import { deltaOf } from "./text-delta.ts";

export const heartbeatEvent = ":\n\n";

/** For EventSource and curl. The id is the turn and the version. An EventSource sends it when it asks again. */
export function singleEvent(turn: number, { version, status, text }: LiveAnswer): string {
  return `id: ${turn} ${version}\n${status === 200 ? "" : "event: refused\n"}data: ${text}\n\n`;
}

/**
 * For a page: `[turn, news, …]`. All answers that the page has now have seen `turn`, which is 0 while some are missing.
 * Each item of news begins with the position of its query in the page's request.
 */
export function pageEvent(turn: number, news: readonly string[]): string {
  return `data: [${[turn, ...news].join()}]\n\n`;
}

/** The answer that the page has is up to date. */
export function unchangedNews(position: number): string {
  return `[${position}]`;
}

/** `[position, version, status, value or error]`. With an empty version, the query has no answer for now, and the error says why. */
export function wholeNews(position: number, { version, status, text }: LiveAnswer): string {
  return `[${position},"${version}",${status},${text}]`;
}

/** The latest delta that leads to an answer. Most listeners of a query have the same earlier answer. */
const deltas = new WeakMap<LiveAnswer, { readonly baseVersion: string; readonly json: string }>();

/** `[position, version, 200, 0, pieces]`: the JSON text of the value, in pieces that may copy from the text of `base`. */
export function deltaNews(position: number, answer: LiveAnswer, base: LiveAnswer | undefined): string {
  const pieces = base === undefined ? JSON.stringify([answer.text]) : deltaJson(answer, base);
  return `[${position},"${answer.version}",200,0,${pieces}]`;
}

function deltaJson(answer: LiveAnswer, base: LiveAnswer): string {
  const known = deltas.get(answer);
  if (known?.baseVersion === base.version) return known.json;
  const json = JSON.stringify(deltaOf(base.text, answer.text));
  // The memory budget counts only answers, so a long delta is not kept.
  if (json.length <= answer.text.length / 4) deltas.set(answer, { baseVersion: base.version, json });
  return json;
}
