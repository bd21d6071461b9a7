/**
 * Liveness analysis: finds the variables that a compiled async function still needs after each await. Of the other
 * variables, the frame keeps only values that are certain to persist (async/unused-values.ts). The analysis goes
 * backwards through the instructions until it reaches a fixed point. Sets of slots (the function's variables and
 * temporaries) are the bits of a bigint.
 */
import {
  type Instruction,
  type Label,
  labelsOf,
  type Slot,
  slotsOf,
  withNeededSlots,
  type LabelUse,
} from "./step-text.ts";

export interface WaitFacts {
  /** Slots that are needed after the wait, including functions that are created again. */
  readonly live: ReadonlySet<Slot>;
  /** Variables that have a value and are not needed. A later version of the function may need them. */
  readonly unused: readonly Slot[];
  /** Other slots that the frame may still hold from earlier waits. */
  readonly stale: readonly Slot[];
}

/** An edge of the control-flow graph. `to` is the index of an instruction. */
interface Edge {
  readonly to: number;
  /** Slots that get a new value when control goes this way. */
  readonly sets: bigint;
}

/** The control-flow graph of one function's instructions (step-text.ts). */
export class Flow {
  readonly instructions: readonly Instruction[];
  readonly #positions = new Map<Label, number>();
  readonly #edges: readonly (readonly Edge[])[];
  readonly reached: ReadonlySet<number>;

  constructor(instructions: readonly Instruction[]) {
    this.instructions = instructions;
    instructions.forEach(({ kind, to }, at) => {
      if (kind === "label") this.#positions.set(to!, at);
    });
    this.#edges = instructions.map((instruction, at) => this.#edgesFrom(instruction, at));
    this.reached = this.#reach();
  }

  #edgesFrom(instruction: Instruction, at: number): Edge[] {
    const jumps = jumpsOf(instruction).map(({ label, sets = [] }) => ({
      to: this.#positions.get(label)!,
      sets: bitsOf(sets),
    }));
    const goesOn = instruction.kind !== "jump" && instruction.kind !== "end" && at + 1 < this.instructions.length;
    return goesOn ? [{ to: at + 1, sets: 0n }, ...jumps] : jumps;
  }

  #reach(): Set<number> {
    const reached = new Set<number>();
    const stack = [0];
    for (let at = stack.pop(); at !== undefined; at = stack.pop()) {
      if (reached.has(at)) continue;
      reached.add(at);
      for (const { to } of this.#edges[at]!) stack.push(to);
    }
    return reached;
  }

  /** Labels to which reachable instructions jump, including handlers. */
  usedLabels(): Set<Label> {
    return new Set([...this.reached].flatMap((at) => jumpsOf(this.instructions[at]!)).map(({ label }) => label));
  }

  /** `hasValue`: whether the slot is a variable that certainly has its value when control arrives at the wait. */
  waits(slots: readonly Slot[], hasValue: (slot: Slot, wait: Instruction) => boolean): Map<Instruction, WaitFacts> {
    const { instructions } = this;
    const used = instructions.map(({ text }) => bitsOf(withNeededSlots(slotsOf(text))));
    const before: bigint[] = instructions.map(() => 0n);
    for (let changed = true; changed;) {
      changed = false;
      for (let at = instructions.length - 1; at >= 0; at--) {
        if (!this.reached.has(at)) continue;
        const { sets, handler } = instructions[at]!;
        const onThrow = handler === undefined ? 0n : before[this.#positions.get(handler)!]!;
        const live = (this.#after(at, before) & ~bitsOf(sets)) | used[at]! | onThrow;
        if (live !== before[at]) {
          before[at] = live;
          changed = true;
        }
      }
    }
    const unused = new Map<Instruction, readonly Slot[]>();
    for (const at of this.reached) {
      const instruction = instructions[at]!;
      if (instruction.kind !== "wait") continue;
      const live = this.#after(at, before);
      const isUnused = (slot: Slot): boolean => !has(live, slot) && hasValue(slot, instruction);
      unused.set(instruction, slots.filter(isUnused));
    }
    return this.#facts(slots, before, unused);
  }

  #after(at: number, before: readonly bigint[]): bigint {
    return this.#edges[at]!.reduce((bits, { to, sets }) => bits | (before[to]! & ~sets), 0n);
  }

  #facts(
    slots: readonly Slot[],
    before: readonly bigint[],
    unused: ReadonlyMap<Instruction, readonly Slot[]>,
  ): Map<Instruction, WaitFacts> {
    const { instructions } = this;
    const captured = bitsOf(slots.filter((slot) => slot.isCaptured));
    // For each instruction, the slots that the frame may hold when control arrives there.
    const inFrame: bigint[] = instructions.map(() => 0n);
    inFrame[0] = captured;
    for (let changed = true; changed;) {
      changed = false;
      for (const at of this.reached) {
        const unusedHere = unused.get(instructions[at]!);
        const after = unusedHere === undefined ? inFrame[at]! : this.#after(at, before) | bitsOf(unusedHere);
        for (const { to } of this.#edges[at]!) {
          if ((inFrame[to]! | after) === inFrame[to]) continue;
          inFrame[to]! |= after;
          changed = true;
        }
      }
    }
    const facts = new Map<Instruction, WaitFacts>();
    for (const at of this.reached) {
      const unusedHere = unused.get(instructions[at]!);
      if (unusedHere === undefined) continue;
      const live = this.#after(at, before);
      const stale = inFrame[at]! & ~live & ~bitsOf(unusedHere);
      facts.set(instructions[at]!, {
        live: new Set(slots.filter((slot) => has(live, slot))),
        unused: unusedHere,
        stale: slots.filter((slot) => slot.remake === undefined && has(stale, slot)),
      });
    }
    return facts;
  }
}

/** The labels at which control may arrive from the instruction, including its handler. */
function jumpsOf({ kind, text, to, handler }: Instruction): LabelUse[] {
  const jumps = labelsOf(text);
  if (kind === "jump" || kind === "branch") jumps.unshift({ label: to! });
  if (handler !== undefined && kind !== "label" && kind !== "jump") jumps.push({ label: handler });
  return jumps;
}

function bitsOf(slots: readonly Slot[]): bigint {
  return slots.reduce((bits, { index }) => bits | (1n << BigInt(index)), 0n);
}

function has(bits: bigint, { index }: Slot): boolean {
  return (bits & (1n << BigInt(index))) !== 0n;
}
