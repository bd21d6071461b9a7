/**
 * Writes a counterexample as a table for people. Each event has a line, with what it changed indented below. The
 * critical transition and the circle are marked in the margin. Plain text, as wide as it needs to be.
 */
import { visibleLine } from "../../base/visible-text.ts";
import type { PropertyViolation, SentMessage, TraceStep } from "./counterexample.ts";

export type ShownTrace = Pick<PropertyViolation, "circleFrom" | "criticalAt" | "advice"> & {
  readonly steps: readonly TraceStep[];
};

/** The maximum width of a column. Longer texts push the rest of their line to the right. */
const maxColumnWidth = 60;

/**
 * Says which property is violated, what is wrong and which steps lead to it. Useful as the message of a failing test.
 * @example
 * const { violation } = await check(shop);
 * if (violation !== undefined) throw new Error(violationInWords(violation));
 */
export function violationInWords({ property, what, trace, ...marks }: PropertyViolation): string {
  return `${property}: ${what}\n${trace.length === 0 ? "" : `\n${traceTable({ steps: trace, ...marks })}`}`;
}

export function traceTable(trace: ShownTrace): string {
  const { steps } = trace;
  const cells = steps.map((step, at) => [String(at), step.node, whatOf(step), stepOutcome(step)] as const);
  const head = ["STEP", "NODE", "TURN", "SENT AND ANSWERED"] as const;
  const width = (column: 0 | 1 | 2): number =>
    Math.min(maxColumnWidth, Math.max(head[column].length, ...cells.map((row) => row[column].length)));
  const widths = [width(0), width(1), width(2)] as const;
  const line = (margin: string, [number, node, what, outcome]: readonly [string, string, string, string]): string =>
    `${margin} ${number.padStart(widths[0])}  ${node.padEnd(widths[1])}  ${what.padEnd(widths[2])}  ${outcome}`.trimEnd();
  const indent = " ".repeat(widths[0] + widths[1] + 7);
  const lines = [line("  ", head)];
  steps.forEach(({ changes }, at) => {
    lines.push(line(marginOf(at, trace), cells[at]!));
    const margin = isInCircle(at + 1, trace) && at + 1 < steps.length && at !== trace.circleFrom ? "│ " : "  ";
    for (const change of changes) lines.push(margin + indent + change);
  });
  const advice = trace.advice === undefined ? [] : ["", ...trace.advice.map(visibleLine)];
  return [...lines.map(visibleLine), ...legend(trace), ...advice, ""].join("\n");
}

export function whatOf({ what, from, sentBy, isCrash, threw, drawn }: TraceStep): string {
  const source = from === undefined || sentBy === undefined ? "" : ` (step ${sentBy})`;
  return `${what}${isCrash === true ? ", its state lost" : ""}${source}${drawn === undefined ? "" : `, ${drawn}`}${threw === undefined ? "" : `, threw ${threw}`}`;
}

/** What a step sent and answered, such as `-> p1, p2: participant.prepare(); client phone gets true`. */
export function stepOutcome({ sent, answered }: TraceStep): string {
  return [...grouped(sent), ...answered.map(({ client, what }) => `client ${client} gets ${what}`)].join("; ");
}

/** Groups equal messages to several nodes into one item. */
function grouped(sent: readonly SentMessage[]): string[] {
  const groups = Map.groupBy(sent, ({ from = "", what }) => `${from}\n${what}`);
  return Array.from(groups, ([key, group]) => {
    const [from, what] = key.split("\n");
    return `${from === "" ? "" : `${from} `}-> ${group.map(({ to }) => to).join(", ")}: ${what}`;
  });
}

function isInCircle(at: number, { circleFrom }: ShownTrace): boolean {
  return circleFrom !== undefined && at > circleFrom;
}

function marginOf(at: number, trace: ShownTrace): string {
  const last = trace.steps.length - 1;
  const circle = !isInCircle(at, trace)
    ? " "
    : at === trace.circleFrom! + 1
      ? at === last
        ? "▶"
        : "┌"
      : at === last
        ? "└"
        : "│";
  return `${circle}${at === trace.criticalAt ? "!" : " "}`;
}

function legend({ steps, circleFrom, criticalAt }: ShownTrace): string[] {
  const lines: string[] = [];
  if (criticalAt !== undefined) lines.push(`! after step ${criticalAt}, the property can no longer become true`);
  if (circleFrom !== undefined)
    lines.push(
      `${circleFrom + 1 === steps.length - 1 ? "▶" : "└"} the state after step ${steps.length - 1} is the same as after step ${circleFrom}: the steps in between can repeat for ever`,
    );
  return lines.length === 0 ? [] : ["", ...lines];
}
