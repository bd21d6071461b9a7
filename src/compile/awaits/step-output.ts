/**
 * Turns a function's instructions into the text of its step, the state machine that runs it from one await to the next.
 * That is a `switch` over its jump targets and resume points. Where needed, the `switch` is inside a loop that performs
 * the jumps, and a `try` that dispatches errors to their handlers. Also writes the class of the function's frames.
 *
 * A *frame* is the stored state of one call, and a *slot* is a variable or temporary of the step (step-text.ts). A slot
 * with `remake` holds a function, which is created again after an await because it cannot be stored.
 */
import { type AwaitCall, type AwaitDetails, type AwaitSite, unusedValuesField } from "../../base/frame-class.ts";
import type { Wait } from "./await-warnings.ts";
import { type Node, shortText, type TextRange } from "../text/ast.ts";
import { runtime } from "./async-names.ts";
import type { ResumePoint } from "./function-flow.ts";
import { Flow, type WaitFacts } from "./live-slots.ts";
import {
  type Instruction,
  type Label,
  labelsOf,
  type Piece,
  type Slot,
  type Temporary,
  isSlotUse,
  withNeededSlots,
} from "./step-text.ts";
import type { StepWriter } from "./step-writer.ts";

/** Generated text, a range of the source, or a name that stands for an offset in the source. */
export type OutputPiece = string | TextRange | { readonly name: string; readonly at: number };

export interface StepOutput {
  /** An expression: the function that makes a frame. */
  readonly frames: string;
  /** Parameters and body of the step, written like those of a method. */
  readonly step: readonly OutputPiece[];
  /** For each value of `$at`: where in the source the function waits. */
  readonly waits: readonly (readonly [at: number, site: number, isInBlock: boolean])[];
  /** Descriptions of the awaits, by which a later version of the function recognises them (await-sites.ts). */
  readonly sites: readonly AwaitSite[];
  readonly details: AwaitDetails;
  readonly resumePoints: readonly ResumePoint[];
  /** Each await with the slots that are live after it, for warnings. */
  readonly kept: readonly Wait[];
}

function formatTemporary(code: string, { node, role }: Temporary): string {
  if (node.type === "TryStatement") return "what is returned or thrown while `finally` waits";
  if (!node.type.startsWith("For")) return `\`${shortText(code, node)}\``;
  const loop = `the loop over \`${shortText(code, node["right"])}\``;
  return role === "iterator" ? `the iterator of ${loop}` : `what is returned or thrown in ${loop}`;
}

export class StepPrinter {
  readonly #writer: StepWriter;
  readonly #flow: Flow;
  readonly #facts: ReadonlyMap<Instruction, WaitFacts>;
  readonly #out: OutputPiece[] = [];
  readonly #numbers = new Map<Label, number>();
  /** Slots that the frame has a field for. */
  readonly #fields: readonly Slot[];
  readonly #waits: [number, number, boolean][] = [];
  readonly #sites: AwaitSite[] = [];
  readonly #formerSites = new Map<string, AwaitSite>();
  readonly #calls: AwaitCall[] = [];
  readonly #resumePoints: ResumePoint[] = [];
  readonly #operands: Record<number, readonly string[]> = {};
  #usesLoop = false;
  #usesHandlers = false;

  constructor(writer: StepWriter) {
    this.#writer = writer;
    this.#flow = new Flow(writer.instructions);
    const { sites } = writer.unit;
    this.#facts = this.#flow.waits(writer.slots, (slot, { awaits }) => sites.hasValue(slot, awaits!));
    const kept = new Set<Slot>();
    for (const { live, unused } of this.#facts.values())
      for (const slot of [...live, ...unused]) if (slot.remake === undefined) kept.add(slot);
    this.#fields = writer.slots.filter((slot) => slot.isCaptured || kept.has(slot));
  }

  print(): StepOutput {
    const { names } = this.#writer.unit;
    this.#numberSites();
    const body = this.#body();
    const head = `${this.#usesLoop || this.#usesHandlers ? `${names.loop}:for(;;)` : ""}${this.#usesHandlers ? "try{" : ""}switch(${names.next}){case 0:`;
    const caught = names.stepError;
    const tail = this.#usesHandlers
      ? `}}catch(${caught}){if(${names.handler}===0)throw ${caught};${names.caught}=${caught};${names.next}=${names.handler}}`
      : "}";
    return {
      frames: this.#frames(),
      step: [
        `(${names.frame},${names.value},${names.failed}){${this.#variables()}`,
        ...this.#remade(),
        head,
        ...body,
        `${tail}}`,
      ],
      waits: this.#waits,
      sites: this.#sites,
      details: this.#details(),
      resumePoints: this.#resumePoints,
      kept: Array.from(this.#facts, ([{ awaits }, { live }]) => ({ node: awaits!, live })),
    };
  }

  #details(): AwaitDetails {
    const { code } = this.#writer.unit;
    const temporaries = this.#fields.flatMap(({ name, content }) =>
      "role" in content ? [[name, formatTemporary(code, content)] as const] : [],
    );
    const guarded = [...this.#facts.keys()].flatMap(({ isGuarded, to }) => (isGuarded ? this.#numbers.get(to!)! : []));
    return {
      calls: this.#calls,
      operands: this.#operands,
      ...(guarded.length === 0 ? {} : { guarded }),
      ...(this.#formerSites.size === 0 ? {} : { former: [...this.#formerSites.values()] }),
      ...(temporaries.length === 0 ? {} : { temporaries: Object.fromEntries(temporaries) }),
    };
  }

  #describe(at: number, node: Node, kept: readonly Slot[], unused: readonly Slot[]): void {
    const { sites, formerSites } = this.#writer.unit;
    const site = sites.describe(at, node, kept, unused);
    this.#sites.push(site);
    this.#resumePoints.push({ at, node, kept });
    this.#calls.push(sites.describeCall(at, node));
    for (const former of formerSites.map((each) => each.describe(at, node, kept, unused)))
      if (former.join() !== site.join()) this.#formerSites.set(former.join(), former);
  }

  #numberSites(): void {
    const used = this.#flow.usedLabels();
    let count = 0;
    this.#writer.instructions.forEach((instruction, at) => {
      if (!this.#flow.reached.has(at)) return;
      const { kind, to } = instruction;
      if (kind === "wait") this.#waits.push([count + 1, instruction.awaits!.start, instruction.isInBlock]);
      if (kind === "wait" || (kind === "label" && used.has(to!))) this.#numbers.set(to!, ++count);
    });
    this.#usesHandlers = this.#writer.instructions.some(
      ({ handler, kind }, at) =>
        handler !== undefined && kind !== "label" && kind !== "jump" && this.#flow.reached.has(at),
    );
  }

  #frames(): string {
    const result = "r";
    const self = "t";
    const captured = "c";
    const given = [...this.#writer.captured.values()];
    const fields = this.#fields.map(
      (slot) => `this.${slot.name}=${slot.isCaptured ? `${captured}[${given.indexOf(slot)}]` : "void 0"};`,
    );
    const keeps = [...this.#facts.values()].some(({ unused }) => unused.length > 0)
      ? `this["${unusedValuesField}"]=1;`
      : "";
    return `function(${result},${self},${captured}){this.$at=0;this.$result=${result};this.$awaits=null;this.$this=${self};${keeps}${fields.join("")}}`;
  }

  #variables(): string {
    const { names } = this.#writer.unit;
    const own = this.#writer.slots
      .filter((slot) => slot.remake === undefined || slot.isPerIteration)
      .map((slot) => (this.#fields.includes(slot) ? `${slot.name}=${names.frame}.${slot.name}` : slot.name));
    return `var ${[...own, `${names.next}=${names.frame}.$at`, `${names.handler}=0`, names.caught, names.result].join(",")};`;
  }

  #remade(): OutputPiece[] {
    return this.#writer.remade.flatMap((slot) => [`const ${slot.name}=`, ...this.#text(slot.remake!), ";"]);
  }

  #body(): OutputPiece[] {
    const { instructions } = this.#writer;
    let handler: Label | undefined;
    instructions.forEach((instruction, at) => {
      if (!this.#flow.reached.has(at)) return;
      const { kind, to } = instruction;
      if (kind === "label") {
        if (!this.#numbers.has(to!)) return;
        handler = to!.handler;
        this.#out.push(`\ncase ${this.#numbers.get(to!)!}:${this.#handlerText(handler)}`);
        return;
      }
      if (kind === "jump") {
        if (!this.#isNext(to!, at)) this.#out.push(this.#goTo(to!));
        return;
      }
      if (instruction.handler !== handler) {
        handler = instruction.handler;
        this.#out.push(this.#handlerText(handler));
      }
      this.#print(instruction);
    });
    return this.#out;
  }

  #isNext(label: Label, at: number): boolean {
    const { instructions } = this.#writer;
    for (let next = at + 1; next < instructions.length; next++) {
      if (instructions[next]!.kind !== "label") return false;
      if (instructions[next]!.to === label) return true;
    }
    return false;
  }

  #handlerText(handler: Label | undefined): string {
    return this.#usesHandlers
      ? `${this.#writer.unit.names.handler}=${handler === undefined ? 0 : this.#numbers.get(handler)!};`
      : "";
  }

  #goTo(label: Label): string {
    const { names } = this.#writer.unit;
    this.#usesLoop = true;
    return `${names.next}=${this.#numbers.get(label)!};continue ${names.loop};`;
  }

  #print(instruction: Instruction): void {
    const { kind, text, to } = instruction;
    const { names } = this.#writer.unit;
    const bound = this.#boundBy(text);
    if (instruction.awaits?.type === "AwaitExpression") this.#out.push(`\ncase -${this.#numbers.get(to!)!}:`);
    if (bound.size > 0) this.#out.push(`{const ${[...bound].map(([slot, name]) => `${name}=${slot.name}`).join(",")};`);
    const printed = this.#text(text, bound);
    if (labelsOf(text).length > 0) this.#usesLoop = true;
    if (kind === "code" || kind === "end") this.#out.push(...printed, ";");
    else if (kind === "branch") this.#out.push("if(", ...printed, `){${this.#goTo(to!)}}`);
    else this.#out.push(`${names.result}=`, ...printed, ";");
    if (bound.size > 0) this.#out.push("}");
    if (kind === "wait") this.#wait(instruction);
  }

  #wait(instruction: Instruction): void {
    const { names } = this.#writer.unit;
    const { live, unused, stale } = this.#facts.get(instruction)!;
    const number = this.#numbers.get(instruction.to!)!;
    const kept = [...live].filter((slot) => slot.remake === undefined);
    if (!instruction.isClosing) this.#describe(number, instruction.awaits!, kept, unused);
    const operands = instruction.awaits!.type === "AwaitExpression" ? this.#endRedo(instruction, number) : [];
    const keep = (slot: Slot): string =>
      `${runtime}.k(${names.frame},${slot.name}${operands.includes(slot) ? `,${names.result},"${slot.name}"` : ""})`;
    const saved = [
      ...kept.filter((slot) => !slot.isCaptured).map(({ name }) => `${names.frame}.${name}=${name};`),
      ...unused.map((slot) => `${names.frame}.${slot.name}=${keep(slot)};`),
    ];
    const cleared = stale.filter((slot) => this.#fields.includes(slot)).map(({ name }) => `${names.frame}.${name}=`);
    this.#out.push(
      `${saved.join("")}${cleared.length === 0 ? "" : `${cleared.join("")}void 0;`}return ${runtime}.a(${names.frame},${number},${names.result});`,
    );
    this.#out.push(`\ncase ${number}:`);
    if (this.#usesHandlers) this.#out.push(this.#handlerText(instruction.handler));
    for (const slot of live) {
      if (slot.remake === undefined || !slot.isPerIteration) continue;
      const bound = this.#boundBy(slot.remake);
      this.#out.push(
        `{const ${[...bound].map(([each, name]) => `${name}=${each.name}`).join(",") || `${names.args}$=0`};${slot.name}=`,
        ...this.#text(slot.remake, bound),
        ";}",
      );
    }
    // Throw only now, because the handler may call the functions of this iteration, which were created above.
    this.#out.push(`if(${names.failed})throw ${names.value};`);
  }

  /** A step that was entered at the negative number of an await ends here (async/redo-await.ts). Returns the slots that the expression uses. */
  #endRedo(instruction: Instruction, number: number): Slot[] {
    const { names } = this.#writer.unit;
    const { live, unused } = this.#facts.get(instruction)!;
    const used = withNeededSlots(instruction.text.filter(isSlotUse).map(({ slot }) => slot));
    const operands = used.filter((slot) => slot.remake === undefined || slot.isPerIteration);
    const markOf = (slot: Slot): string => (unused.includes(slot) ? "~" : live.has(slot) && !slot.remake ? "" : "!");
    const hasInnerAwait = instruction.text.includes(names.value);
    this.#operands[number] = hasInnerAwait ? [`!${names.value}`] : operands.map((slot) => markOf(slot) + slot.name);
    this.#out.push(`if(${names.next}<0)return[${[names.result, ...operands.map(({ name }) => name)].join(",")}];`);
    return operands;
  }

  /**
   * Variables of the current iteration that a function created here uses. The function captures the values that they
   * have now.
   */
  #boundBy(text: readonly Piece[]): Map<Slot, string> {
    const uses = text.filter(isSlotUse).filter(({ isInner, slot }) => isInner && slot.isPerIteration);
    return new Map(uses.map(({ slot }) => [slot, `${this.#writer.unit.names.args}${slot.index}`]));
  }

  #text(text: readonly Piece[], bound?: ReadonlyMap<Slot, string>): OutputPiece[] {
    return text.map((piece) => {
      if (typeof piece === "string" || "start" in piece) return piece;
      if ("label" in piece) return String(this.#numbers.get(piece.label)!);
      const name = (piece.isInner ? bound?.get(piece.slot) : undefined) ?? piece.slot.name;
      return piece.at === undefined ? name : { name, at: piece.at };
    });
  }
}
