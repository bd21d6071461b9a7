/**
 * Makes async functions durable: async methods of classes, and functions that the module wraps in `durable(…)`. Each
 * function keeps its text, and also gets a *step*: a state machine that runs it from one await to the next, with its
 * variables in a frame on the heap. A call inside a turn runs the step, and any other call runs the original text. This
 * happens before the write barrier is added, which then sees ordinary functions. docs/internals/durable-await.md shows
 * the result.
 */
import { AwaitWarnings, type Wait } from "./await-warnings.ts";
import { ModuleNames } from "./module-names.ts";
import {
  bare,
  forEachChild,
  isClass,
  isFunction,
  lengthOf,
  namesIn,
  type Node,
  suspends,
  nodesIn,
  keyName,
  offsetOfToken,
} from "../text/ast.ts";
import { Refusal } from "../text/compile-error.ts";
import { importsOf, isCallOf, type MacekenImports } from "../text/maceken-imports.ts";
import { type DecodedMappings, MappedText } from "../text/mapped-text.ts";
import type { Spelling } from "../text/structure.ts";
import type { CodeWarning } from "../text/warnings.ts";
import { asyncContinuation, findAsyncContinuations } from "./async-continuations.ts";
import { AsyncNames, choosePrefix, runtime, stepErrorName } from "./async-names.ts";
import { isDurable, Storage } from "./async-storage.ts";
import { AwaitSites } from "./await-sites.ts";
import { lowerFunction } from "./await-statements.ts";
import { type Constants, constantsOfModule } from "./constant-folding.ts";
import { FlowWriter, frameHashOf, type NamedFunctions } from "./function-flow.ts";
import { readFields } from "./read-fields.ts";
import { type OutputPiece, StepPrinter } from "./step-output.ts";
import { type AsyncUnit, type CompiledInner, StepWriter } from "./step-writer.ts";
import { renderFunction } from "./untouched-text.ts";
import { assignedBy, Variables } from "./variables.ts";
import { spliced, type Splice } from "./step-text.ts";

/** Releases before 0.4.0 identified an await by its spelling, including the quotes around keys. */
const formerSpellings: readonly Spelling[] = ["written", "quoted"];

export interface AsyncInput {
  readonly code: string;
  readonly program: Node;
  readonly classPath: string;
  /** The line of an offset in `code`, counted from one in the original file. */
  readonly lineOf: (at: number) => number;
  /** The name of the original file, if the code goes into a bundle. */
  readonly sourceName?: string | undefined;
}

export interface AsyncOutput {
  readonly code: string;
  readonly mappings: DecodedMappings;
  readonly warnings: readonly CodeWarning[];
  /** The parameter by which later passes recognise the generated `catch` of a step. */
  readonly stepError: string;
}

/**
 * Returns undefined if the module has nothing to make durable. Throws Refusal for a service's function that cannot be
 * durable.
 */
export function makeDurable(input: AsyncInput): AsyncOutput | undefined {
  findAsyncContinuations(input.code, input.program);
  const prefix = choosePrefix(input.code);
  const module = new AsyncModule(input, prefix);
  module.visit(input.program, undefined);
  if (module.edits.length === 0) return undefined;
  const text = new MappedText(input.code);
  for (const piece of spliced({ start: 0, end: input.code.length }, module.edits)) {
    if (typeof piece === "string") text.add(piece);
    else if ("name" in piece) text.add(piece.name, piece.at);
    else text.copy(piece);
  }
  return {
    code: text.toString(),
    mappings: text.mappings,
    warnings: module.warnings,
    stepError: stepErrorName(prefix),
  };
}

const statementLists: ReadonlySet<string> = new Set(["Program", "BlockStatement", "StaticBlock", "SwitchCase"]);

/** The definitions for all durable functions of one class or of one call of `durable`. */
interface Definitions {
  /** The names of the variables that hold the frame classes. */
  readonly variables: string[];
  readonly steps: OutputPiece[];
  /** The statements that register the functions with the run time (`f` in async-contract.ts). */
  readonly calls: string[];
  readonly titles: Set<string>;
  readonly waits: Wait[];
  usesSuper: boolean;
}

function noDefinitions(titles = new Set<string>()): Definitions {
  return { variables: [], steps: [], calls: [], titles, waits: [], usesSuper: false };
}

/** Where variables can be declared for a class: before the statement that has it, or around the body of an arrow. */
interface DeclarationSite {
  readonly node: Node;
  readonly how: "var" | "let" | "arrow";
}

/** The class or module that a function belongs to. */
interface Owner {
  /** The expression that names it for the run time. */
  readonly text: string;
  readonly methods: ReadonlySet<string>;
  readonly definitions: NamedFunctions;
  readonly constants: Constants;
  readonly functions: NamedFunctions;
  /** Whether its functions are certainly called in turns, and whether they probably are. */
  readonly mustBeDurable: boolean;
  readonly usesTurns: boolean;
}

function methodsOf(definition: Node): Pick<Owner, "methods" | "definitions"> {
  const methods = new Set<string>();
  const definitions = new Map<string, Node>();
  for (const member of definition["body"].body as Node[]) {
    if (member["kind"] !== "method" || member["static"] === true || member["computed"] === true) continue;
    definitions.set(keyName(member["key"]), member["value"]);
    methods.add(keyName(member["key"]));
    if (member["value"].generator === true) methods.add(`*${keyName(member["key"])}`);
  }
  return { methods, definitions };
}

class AsyncModule {
  readonly #input: AsyncInput;
  readonly #prefix: string;
  readonly #durable: MacekenImports;
  readonly #services: Set<string>;
  readonly #changing: Set<string>;
  readonly #names: ModuleNames;
  readonly #constants: Constants;
  readonly #functions: NamedFunctions;
  readonly edits: Splice<OutputPiece>[] = [];
  readonly warnings: CodeWarning[] = [];
  #frameClassCount = 0;

  constructor(input: AsyncInput, prefix: string) {
    this.#input = input;
    this.#prefix = prefix;
    this.#durable = importsOf(input.program, "durable");
    this.#services = new Set(importsOf(input.program, "Service").functions);
    this.#changing = changingNames(input.program);
    this.#names = new ModuleNames(input.program);
    this.#constants = constantsOfModule(input.program, this.#changing);
    this.#functions = new Map([...this.#names.functions, ...this.#names.durables]);
  }

  /** Below the top level of the module, another variable may hide a constant or a function. */
  #namesAt(site: DeclarationSite | undefined): Pick<Owner, "constants" | "functions"> {
    if (site?.how !== "var") return { constants: new Map(), functions: new Map() };
    const functions = new Map([...this.#functions].filter(([name]) => !this.#changing.has(name)));
    return { constants: this.#constants, functions };
  }

  visit(node: Node, site: DeclarationSite | undefined): void {
    if (isClass(node)) this.#class(node, site);
    else if (node.type === "CallExpression" && isCallOf("durable", node, this.#durable)) this.#durableCall(node, site);
    if (statementLists.has(node.type)) {
      const how = node.type === "Program" ? "var" : "let";
      for (const statement of (node["consequent"] ?? node["body"]) as Node[])
        this.visit(statement, { node: statement, how });
      return;
    }
    if (node.type === "ArrowFunctionExpression" && node["expression"] === true) {
      const body: Node = node["body"];
      for (const parameter of node["params"] as Node[]) this.visit(parameter, undefined);
      return this.visit(body, { node: body, how: "arrow" });
    }
    const inner = isFunction(node) ? undefined : site;
    forEachChild(node, (child) => this.visit(child, inner));
  }

  #class(node: Node, site: DeclarationSite | undefined): void {
    const methods = (node["body"].body as Node[]).filter(
      (member) =>
        member.type === "MethodDefinition" &&
        member["kind"] === "method" &&
        member["static"] !== true &&
        isDurable(member["value"]),
    );
    const isService = node["superClass"]?.type === "Identifier" && this.#services.has(node["superClass"].name);
    if (isService && node["id"] !== null) this.#services.add(node["id"].name);
    if (isService)
      for (const member of node["body"].body as Node[])
        if (member.type === "MethodDefinition" && member["static"] !== true && !isDurable(member["value"]))
          this.#requireNoAwaitInside(member["value"]);
    if (methods.length === 0 || site === undefined) return;
    const definitions = noDefinitions();
    const text = this.#input.code.slice(node.start, node.end);
    const usesTurns = isService || (node["superClass"] !== null && /\bthis\.turn\.|\bstatic messages\b/.test(text));
    const owner = { text: "this", ...methodsOf(node), ...this.#namesAt(site), mustBeDurable: isService, usesTurns };
    for (const method of methods) this.#method(method, definitions, owner);
    if (definitions.variables.length === 0) return;
    const home = definitions.usesSuper ? "__proto__:Object.getPrototypeOf(this.prototype)," : "";
    const end = node["body"].end - 1;
    this.edits.push({
      start: end,
      end,
      pieces: [`;static{const ${this.#prefix}o={${home}`, ...definitions.steps, `};${definitions.calls.join("")}}`],
    });
    this.#declare(site, definitions.variables);
  }

  /**
   * Refuses async functions that wait inside a synchronous method of a service. The method returns before they have
   * finished waiting, so they would continue outside of turns and be lost at a restart.
   */
  #requireNoAwaitInside(method: Node): void {
    forEachChild(method, (child) => {
      if (isClass(child) || (child.type === "CallExpression" && isCallOf("durable", child, this.#durable))) return;
      if (isDurable(child) && suspends(child["body"]) && asyncContinuation(child) === undefined)
        throw new Refusal(
          child.start,
          "an async function with `await` is inside a method of a service that is not async",
        );
      this.#requireNoAwaitInside(child);
    });
  }

  /**
   * Declares the variables in the nearest list of statements, so that a class that is evaluated twice gets separate
   * functions each time.
   */
  #declare({ node: { start, end }, how }: DeclarationSite, variables: readonly string[]): void {
    const list = variables.join(",");
    if (how !== "arrow") {
      this.edits.push({ start, end: start, pieces: [`${how} ${list};`] });
      return;
    }
    this.edits.push({ start, end: start, pieces: [`{let ${list};return (`] }, { start: end, end, pieces: [")}"] });
  }

  #method(method: Node, definitions: Definitions, owner: Owner): void {
    const { code } = this.#input;
    const key: Node = method["key"];
    const fn: Node = method["value"];
    const name = method["computed"] === true ? `[${code.slice(key.start, key.end)}]` : keyName(key);
    const start = this.#compile(fn, name, definitions, owner);
    const named = method["computed"] === true ? code.lastIndexOf("[", key.start) : key.start;
    const parameters = offsetOfToken(code, ")", fn["params"].at(-1)?.end ?? fn.start + 1) + 1;
    const names = Array.from({ length: lengthOf(fn["params"]) }, (_, index) => `${this.#prefix}a${index}`);
    this.edits.push(
      { start: method.start, end: named, pieces: [] },
      {
        start: fn.start,
        end: fn["body"].start,
        pieces: [
          `(${names.join(",")}){if(${runtime}.on)${start("this", "arguments")};return (async`,
          { start: fn.start, end: parameters },
          "=>",
        ],
      },
      { start: method.end, end: method.end, pieces: [").apply(this,arguments)}"] },
    );
  }

  #durableCall(node: Node, site: DeclarationSite | undefined): void {
    const [given] = node["arguments"] as Node[];
    const fn = given === undefined ? undefined : bare(given);
    if (fn === undefined || !isDurable(fn))
      throw new Refusal(node.start, "`durable(…)` needs an async function that is written between its parentheses");
    const definitions = noDefinitions();
    const text = JSON.stringify(this.#input.classPath);
    const owner = {
      text,
      methods: new Set<string>(),
      definitions: new Map(),
      ...this.#namesAt(site),
      mustBeDurable: true,
      usesTurns: true,
    };
    const start = this.#compile(fn, fn["id"]?.name ?? `durable${++this.#frameClassCount}`, definitions, owner);
    const args = `${this.#prefix}a`;
    this.edits.push(
      {
        start: fn.start,
        end: fn.start,
        pieces: [
          `(()=>{var ${definitions.variables.join(",")};const ${this.#prefix}o={`,
          ...definitions.steps,
          `};${definitions.calls.join("")}return (...${args})=>{if(${runtime}.on)${start("void 0", args)};return (`,
        ],
      },
      { start: fn.end, end: fn.end, pieces: [`)(...${args})}})(),1`] },
    );
  }

  /** Compiles `fn`. Returns a function that writes the call which runs `fn` in steps. */
  #compile(fn: Node, name: string, definitions: Definitions, owner: Owner): (self: string, args: string) => string {
    const { code, lineOf } = this.#input;
    const own = noDefinitions(definitions.titles);
    try {
      const unit = this.#unit(fn, name, own, owner);
      const { frames } = unit.compileInner(fn);
      if (owner.usesTurns)
        this.warnings.push(...new AwaitWarnings(code, this.#names, unit.storage, owner.methods).find(fn, own.waits));
      definitions.variables.push(...own.variables);
      definitions.steps.push(...own.steps);
      definitions.calls.push(...own.calls);
      definitions.usesSuper ||= code.slice(fn.start, fn.end).includes("super");
      return (self, args) => `return ${runtime}.s(${frames},${self},${args})`;
    } catch (error) {
      if (!(error instanceof Refusal) || owner.mustBeDurable) throw error;
      if (owner.usesTurns)
        this.warnings.push({ offset: error.offset, message: `MK_AWAIT_UNSUPPORTED: ${error.describe(lineOf)}` });
      return () =>
        `${runtime}.x(${JSON.stringify(`${name}, line ${lineOf(error.offset)}: ${error.describe(lineOf)}`)})`;
    }
  }

  #unit(outermost: Node, name: string, definitions: Definitions, owner: Owner): AsyncUnit {
    const { code, lineOf, sourceName } = this.#input;
    const variables = new Variables(outermost);
    const hash = frameHashOf(outermost);
    const known = new Map<Node, CompiledInner>();
    const storage = new Storage(variables);
    const sites = new AwaitSites(code, outermost, storage, "plain");
    const reachable = { methods: owner.definitions, functions: this.#functions, constants: owner.constants };
    let flow: FlowWriter | undefined;
    const flowName = `${this.#prefix}W${this.#frameClassCount + 1}`;
    const unit: AsyncUnit = {
      code,
      storage,
      names: new AsyncNames(code, this.#prefix, variables.free),
      sites,
      formerSites: formerSpellings.map((spelling) => new AwaitSites(code, outermost, storage, spelling)),
      methods: owner.methods,
      callees: { methods: owner.definitions, functions: owner.functions },
      changing: this.#changing,
      compileInner: (node) => {
        let inner = known.get(node);
        if (inner !== undefined) return inner;
        const number = ++this.#frameClassCount;
        const position = known.size;
        const title = position === 0 ? name : `${name}.${position}`;
        const frames = `${this.#prefix}F${number}`;
        // Registered before it is compiled, because the function may call itself.
        inner = { frames, captured: unit.storage.capturedBy(node) };
        known.set(node, inner);
        const writer = new StepWriter(unit, node, inner.captured, renderFunction);
        lowerFunction(writer);
        const output = new StepPrinter(writer).print();
        const lines: number[] = [];
        for (const [at, site] of output.waits) lines[at] = lineOf(site);
        const inBlocks = output.waits.flatMap(([at, , isInBlock]) => (isInBlock ? [at] : []));
        definitions.variables.push(frames);
        definitions.waits.push(...output.kept);
        // Stack traces show this name.
        const step = JSON.stringify(definitions.titles.has(title) ? `${title}~${number}` : title);
        definitions.titles.add(title);
        definitions.steps.push(step, ...output.step, ",\n");
        for (const point of output.resumePoints) {
          flow ??= new FlowWriter(outermost, variables, sites, reachable);
          flow.add(position, point);
        }
        // The outermost function is finished last. Its inner functions share its description.
        if (node === outermost && flow !== undefined) {
          const texts = [flow.flow(name, hash), flow.hints(lineOf)].map((each) => JSON.stringify(each));
          definitions.calls.unshift(`const ${flowName}=()=>${JSON.stringify(texts)};`);
        }
        const described =
          output.sites.length === 0
            ? []
            : [
                `()=>${JSON.stringify(output.sites)}`,
                `()=>({"flow":${flowName}(),${JSON.stringify({ ...output.details, reads: readFields(node, owner.definitions) }).slice(1)})`,
              ];
        // A function without awaits never waits, so its file is never shown.
        if (described.length > 0 && sourceName !== undefined) described.push(JSON.stringify(sourceName));
        definitions.calls.push(
          `${frames}=${runtime}.f(${output.frames},${this.#prefix}o[${step}],${owner.text},${JSON.stringify(title)},"${hash}",[${Array.from(lines, (line) => line ?? 0).join(",")}],[${inBlocks.join(",")}]${described.map((each) => `,${each}`).join("")});`,
        );
        return inner;
      },
    };
    return unit;
  }
}

/**
 * All names that are assigned to somewhere in the module, also inside functions. A variable with such a name is not
 * treated as a constant.
 */
function changingNames(program: Node): Set<string> {
  const writes = nodesIn(program, (node) => assignedBy(node) !== undefined);
  return new Set(writes.flatMap((write) => namesIn(assignedBy(write)!)).map(({ name }) => name));
}
