/** Puts the progress of a search into words. */
import type { CheckProgress } from "../../check/check.ts";
import { readableBytes } from "../../observe/words/readable-bytes.ts";

export function inOneLine(progress: CheckProgress, memoryBytes: number): string {
  const { states, transitions, seconds, depth, waiting, bytesPerState } = progress;
  const memory = `${readableBytes(memoryBytes)}${states < 10_000 ? "" : `, ${bytesPerState.toFixed(1)} B a state`}`;
  const looked = `${sharePercent(progress)} cached`;
  if (states === 0)
    return `${whole(transitions)} steps  ${whole(transitions / seconds)}/s  longest ${depth}  ${looked}  ${memory}`;
  return `${whole(states)} states  ${whole(states / seconds)}/s  depth ${depth}  ${whole(waiting)} waiting  ${looked}  ${memory}`;
}

export function whole(value: number): string {
  return Math.round(Number.isFinite(value) ? value : 0).toLocaleString("en");
}

/** The share of turns that did not have to be executed. */
export function sharePercent({
  turnsExecuted,
  turnsLookedUp,
}: Pick<CheckProgress, "turnsExecuted" | "turnsLookedUp">): string {
  const share = turnsLookedUp === 0 ? 0 : Math.max(0, 1 - turnsExecuted / turnsLookedUp);
  return `${(Math.floor(share * 1000) / 10).toFixed(1)} %`;
}
