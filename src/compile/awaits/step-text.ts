/**
 * The intermediate representation of a *step*: the state machine that runs an async function from one await to the
 * next. Pieces are generated text, ranges of the source, and uses of the step's own variables and labels. An
 * instruction is a list of pieces with its effect on control flow.
 */
import type { Node, TextRange } from "../text/ast.ts";
import type { Scope, Variable } from "../text/scopes.ts";

/** An intermediate value of the step. `role` tells apart the temporaries that belong to one `node`. */
export interface Temporary {
  readonly node: Node;
  readonly role: string;
}

/** A variable of a step. While the function waits, the frame keeps it if it is needed afterwards. */
export interface Slot {
  /** Its name in the step's text, and the name of its field in the frame. */
  readonly name: string;
  readonly content: Variable | Scope | Temporary;
  /**
   * Created again in each iteration of a loop that the step goes through: functions must capture its value, not the
   * variable.
   */
  readonly isPerIteration: boolean;
  /** Set by the frame's constructor and never written after that. */
  readonly isCaptured: boolean;
  /**
   * For a function that is created again instead of being stored: the text that creates it, with the slots that it
   * needs.
   */
  remake: readonly Piece[] | undefined;
  readonly index: number;
}

export interface Label {
  /** The handler that catches errors after this label. */
  readonly handler: Label | undefined;
  /** How many `catch` and `finally` blocks are around it. */
  readonly blocks: number;
}

export interface SlotUse {
  readonly slot: Slot;
  /** The use is inside a function, which may be called later. */
  readonly isInner: boolean;
  /** Where the name is in the source; undefined for generated uses. */
  readonly at: number | undefined;
  /** The slot only gets a value here; its old value is not read. */
  readonly isTarget?: boolean;
}

export interface LabelUse {
  readonly label: Label;
  /** Slots that have got a new value by the time control arrives there. */
  readonly sets?: readonly Slot[];
}

export type Piece = string | TextRange | SlotUse | LabelUse;

export interface Instruction {
  /**
   * - code: `text` is a statement.
   * - branch: jumps to `to` if `text` is true.
   * - jump: jumps to `to`.
   * - wait: awaits the value of `text`, and resumes at `to`.
   * - end: `text` returns or throws.
   * - label: control may arrive at `to` from elsewhere.
   */
  readonly kind: "code" | "branch" | "jump" | "wait" | "end" | "label";
  readonly text: readonly Piece[];
  /** The slots that the instruction overwrites. */
  readonly sets: readonly Slot[];
  readonly to?: Label;
  readonly handler: Label | undefined;
  /** For `wait`: the `await` or `for await`, or the loop whose iterator is being closed. */
  readonly awaits?: Node;
  readonly isClosing?: boolean;
  /** Whether the instruction is inside a `catch` or `finally` block. */
  readonly isInBlock: boolean;
  /** Whether a block around the instruction may end its error. */
  readonly isGuarded: boolean;
}

/** Pieces that take the place of a range of the source. */
export interface Splice<T> extends TextRange {
  readonly pieces: readonly T[];
}

/** A range of the source with the splices in it. Those at the same offset stay in the order in which they were made. */
export function spliced<T>({ start, end }: TextRange, splices: readonly Splice<T>[]): (T | TextRange)[] {
  const pieces: (T | TextRange)[] = [];
  let from = start;
  for (const each of splices.toSorted((a, b) => a.start - b.start || a.end - b.end)) {
    pieces.push({ start: from, end: each.start }, ...each.pieces);
    from = each.end;
  }
  return [...pieces, { start: from, end }];
}

export function isSlotUse(piece: Piece): piece is SlotUse {
  return typeof piece === "object" && "slot" in piece;
}

/** The slots whose value the text reads. */
export function slotsOf(text: readonly Piece[]): Slot[] {
  return text.filter(isSlotUse).flatMap(({ slot, isTarget }) => (isTarget ? [] : slot));
}

export function labelsOf(text: readonly Piece[]): LabelUse[] {
  return text.filter((piece) => typeof piece === "object" && "label" in piece);
}

/** The slots, and everything that the functions among them need when they are created again. */
export function withNeededSlots(slots: readonly Slot[]): Slot[] {
  const needed = new Set(slots);
  // The loop also visits the slots that it adds.
  for (const { remake = [] } of needed) for (const slot of slotsOf(remake)) needed.add(slot);
  return [...needed];
}

export function commaList(texts: readonly (readonly Piece[])[]): Piece[] {
  return texts.flatMap((text, index) => (index === 0 ? text : [",", ...text]));
}
