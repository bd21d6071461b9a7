/**
 * The terminal screen of `maceken replay`, and the effect of each key. A state machine: keys in, lines out. Reads and
 * writes nothing.
 */
import type { Counterexample } from "../../check/trace/counterexample.ts";
import type { Explorer } from "../../check/trace/replay.ts";
import { stepOutcome, whatOf } from "../../check/trace/trace-table.ts";

/** A key press, as Node's readline reports it. */
export interface Key {
  readonly name?: string | undefined;
  readonly sequence?: string | undefined;
  readonly ctrl?: boolean | undefined;
}

export type ShownSteps = Omit<Counterexample, "clients">;

const help =
  "n next  p back  g N go to step N  s state of the node  Tab next node  x what can happen next  t N take it  q quit";
/** By key: how many steps it goes forward. */
const moves: Readonly<Record<string, number>> = {
  ...{ n: 1, j: 1, right: 1, down: 1, return: 1, space: 1, pagedown: 10, end: Infinity },
  ...{ p: -1, k: -1, left: -1, up: -1, backspace: -1, pageup: -10, home: -Infinity },
};
/** The share of the screen that the list of steps gets. */
const listShare = 0.4;

export class ReplayScreen {
  /** The index of the step that is shown. */
  at = 0;
  #trace: ShownSteps;
  /** The whole state of a node after a step, as text. */
  readonly #stateText: (step: number, node: string) => string;
  /** Lets the user leave the trace and take other turns that were possible. */
  readonly #explorer: Pick<Explorer, "next" | "take"> | undefined;
  /** Digits after `g` or `t`. */
  #typed: string | undefined;
  #typedFor: "step" | "turn" = "step";
  #showsState = false;
  #showsNext: boolean;
  /** The node whose state is shown. Undefined stands for the node that the current step belongs to. */
  #node: string | undefined;

  constructor(
    trace: ShownSteps,
    stateText: (step: number, node: string) => string,
    explorer?: Pick<Explorer, "next" | "take">,
  ) {
    this.#trace = trace;
    this.#stateText = stateText;
    this.#explorer = explorer;
    this.#showsNext = trace.steps.length === 1;
  }

  /** Handles a key press. Returns false if the user wants to quit. */
  press({ name, sequence, ctrl }: Key): boolean {
    if (ctrl === true && (name === "c" || name === "d")) return false;
    if (this.#typed !== undefined) return this.#type(name, sequence);
    const key = name ?? sequence ?? "";
    if (Object.hasOwn(moves, key)) this.#go(this.at + moves[key]!);
    switch (key) {
      case "g":
        [this.#typed, this.#typedFor] = ["", "step"];
        break;
      case "t":
        [this.#typed, this.#typedFor] = ["", "turn"];
        this.#showsNext = true;
        break;
      case "x":
        this.#showsNext = !this.#showsNext;
        break;
      case "s":
        this.#showsState = !this.#showsState;
        break;
      case "tab":
        this.#nextNode();
        break;
      case "q":
      case "escape":
        return false;
    }
    return true;
  }

  #type(name: string | undefined, sequence: string | undefined): boolean {
    if (/^\d$/.test(sequence ?? "")) this.#typed += sequence!;
    else if (name === "backspace") this.#typed = this.#typed!.slice(0, -1);
    else {
      if (name === "return" && this.#typed !== "")
        if (this.#typedFor === "step") this.#go(Number(this.#typed));
        else this.#take(Number(this.#typed));
      this.#typed = undefined;
    }
    return true;
  }

  /** Takes another turn than the trace did, and discards the later steps of the trace. */
  #take(turn: number): void {
    if (this.#explorer === undefined || turn < 1 || turn > this.#explorer.next(this.at).length) return;
    const { nodes } = this.#trace;
    this.#trace = { nodes, ...this.#explorer.take(this.at, turn - 1) };
    this.#go(this.at + 1);
  }

  #go(step: number): void {
    this.at = Math.min(this.#trace.steps.length - 1, Math.max(0, step));
    this.#node = undefined;
  }

  #nextNode(): void {
    const { nodes } = this.#trace;
    this.#showsState = true;
    this.#node = nodes[(nodes.indexOf(this.#shownNode) + 1) % nodes.length];
  }

  get #shownNode(): string {
    const { node } = this.#trace.steps[this.at]!;
    return this.#node ?? (node === "" ? this.#trace.nodes[0]! : node);
  }

  /** The lines that fit the screen. The last one explains the keys. */
  lines({ columns, rows }: { readonly columns: number; readonly rows: number }): string[] {
    const { property, what, steps, circleFrom, criticalAt } = this.#trace;
    const { node, changes } = steps[this.at]!;
    const listed = Math.max(3, Math.min(steps.length, Math.floor((rows - 6) * listShare)));
    const first = Math.max(0, Math.min(steps.length - listed, this.at - Math.floor(listed / 2)));
    const marks: string[] = [];
    if (this.at === criticalAt)
      marks.push("  ! the critical transition: after it, the property can no longer become true");
    if (circleFrom !== undefined && this.at === steps.length - 1)
      marks.push(`  this state is the same as after step ${circleFrom}: the steps since then can repeat for ever`);
    if (circleFrom === undefined && this.at === steps.length - 1 && what !== "")
      marks.push(`  violated: ${what.split("\n", 1)[0]!}`);
    const outcome = stepOutcome(steps[this.at]!);
    const lines = [
      `${property === "" ? "" : `${property}: `}step ${this.at} of ${steps.length - 1}`,
      "",
      ...steps.slice(first, first + listed).map((step, i) => this.#line(first + i, `${step.node} ${whatOf(step)}`)),
      "",
      ...marks,
      `${node === "" ? "" : `${node}: `}${whatOf(steps[this.at]!)}`,
      ...(outcome === "" ? [] : outcome.split("; ").map((line) => `  ${line}`)),
      ...(changes.length === 0 ? ["  changed nothing"] : changes.map((change) => `  ${change}`)),
      ...(this.#showsNext && this.#explorer !== undefined
        ? ["", ...formatNextTurns(this.#explorer.next(this.at))]
        : []),
      ...(this.#showsState
        ? [
            "",
            `${this.#shownNode} after step ${this.at}`,
            ...this.#stateText(this.at, this.#shownNode).trimEnd().split("\n"),
          ]
        : []),
    ];
    const shown = lines.slice(0, rows - 2);
    if (lines.length > shown.length)
      shown[shown.length - 1] = `… ${lines.length - shown.length + 1} more lines: make the terminal higher to see them`;
    return [
      ...shown,
      "",
      this.#typed === undefined ? help : `${this.#typedFor === "step" ? "go to step" : "take turn"} ${this.#typed}_`,
    ].map((line) => line.slice(0, columns));
  }

  #line(at: number, text: string): string {
    const { steps, circleFrom, criticalAt } = this.#trace;
    const mark = at === criticalAt ? "!" : circleFrom !== undefined && at > circleFrom ? "│" : " ";
    return `${at === this.at ? ">" : " "} ${mark} ${String(at).padStart(String(steps.length - 1).length)}  ${text}`;
  }
}

function formatNextTurns(turns: readonly string[]): string[] {
  return turns.length === 0
    ? ["nothing can happen next"]
    : ["what can happen next", ...turns.map((turn, at) => `  ${at + 1}  ${turn}`)];
}
