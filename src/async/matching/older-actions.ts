/**
 * Guesses the actions of a function that 0.6.0 has described. A statement that the new version still has does the same
 * there. Of any other, the log has the names, and for an await the beginning of its text. That is enough for a note.
 */
import { type AwaitSite, type FlowAction, type FlowActions, traitOfLiteral } from "../../base/frame-class.ts";
import type { CodeAwait, CodePoint, CodeVersion } from "./code-version.ts";
import { anyEffect } from "./moved-actions.ts";

/** `sites`: those of the inner function with the number `inner`. `known`: the actions of the new version. */
export function guessActions(
  old: CodeVersion,
  sites: readonly AwaitSite[],
  inner: number,
  current: CodeVersion,
  known: FlowActions,
): FlowActions {
  const byCode = new Map(current.points.map(({ code, index }) => [code, known.points[index]!]));
  const textOf = (point: Partial<CodeAwait>): string =>
    sites.find(([at]) => at === point.at && point.inner === inner)?.[2] ?? "";
  return { points: old.points.map((point) => byCode.get(point.code) ?? guess(point, textOf(point), known)) };
}

function guess({ kind, code }: CodePoint, text: string, known: FlowActions): FlowAction[] {
  const [, ...names] = code.split(" ");
  if (kind !== "await" && kind !== "step" && kind !== "call") return [];
  const values = [...new Set(names)].filter((name) => !name.endsWith("()") && name !== ".turn");
  const actions: FlowAction[] = [];
  let unread = text;
  for (const name of names.filter((each) => each.endsWith("()"))) {
    const start = unread.indexOf(name.slice(0, -1));
    const of = /this(\.#?\w+)\.$/.exec(unread.slice(0, Math.max(0, start)))?.[1];
    unread = start < 0 ? "" : unread.slice(start + name.length - 1);
    const literals = literalsIn(unread.split(")")[0]!);
    const effect = name === "outside()" ? literals.shift() : undefined;
    const traits = [...literals.map(traitOfLiteral), ...values];
    if (name !== "outside()") actions.push({ kind: "doubtful", name, of, traits });
    else actions.push({ kind: "doubtful", name: effect === undefined ? anyEffect : `outside ${effect}`, traits });
  }
  const write = known.points.flat().find((each) => each.kind === "write" && each.of === names[0]);
  return kind === "step" && write !== undefined
    ? [...actions, { ...write, kind: "doubtful", via: undefined, traits: values.slice(1) }]
    : actions;
}

function literalsIn(text: string): (string | number)[] {
  const matches = text.matchAll(/(["'`])(.*?)\1|\b\d[\d.]*/g);
  return Array.from(matches, ([number, , string]) => string ?? Number(number));
}
