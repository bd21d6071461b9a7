/** The commits that are drawn for an async method. */
import type { Random } from "../../lib/random.ts";
import { Author, flagCount } from "./draw.ts";
import {
  allBlocks,
  allStatements,
  allSteps,
  type Block,
  declaredBy,
  isValid,
  type Statement,
  type Step,
  textOf,
  usedBy,
  type Workflow,
} from "./workflow.ts";

export interface Edit {
  readonly name: string;
  /** Whether each call must continue whose await is still there. */
  readonly mustStart?: true;
  /** The same for a take-back. */
  readonly mustTakeBack?: true;
  /** Whether no step moves, although calls may be refused for other reasons. */
  readonly keepsOrder?: true;
  /** Whether frames as 0.5.0 stores them must continue too. */
  readonly fitsOlderFrames?: true;
  /** Beside another edit, the same texts could come from other edits, so the judge could not tell what is right. */
  readonly comesAlone?: true;
  /** May leave the method unchanged or invalid. The edit is then drawn again. */
  apply(author: Author): void;
}

const harmless = { mustStart: true, mustTakeBack: true, keepsOrder: true } as const;

const isLabelled = (statement: Statement): statement is Step => statement.kind === "step" && "label" in statement;
const isTry = (statement: Statement) => statement.kind === "try";
const isIf = (statement: Statement) => statement.kind === "if";

/** Replaces one of the statements that fit. */
function replace<T extends Statement>(
  { random, workflow }: Author,
  fits: (statement: Statement) => statement is T,
  replacement: (statement: T) => Block,
): void {
  const chosen = random.from(allStatements(workflow.body).filter(fits));
  const block = allBlocks(workflow.body).find((each) => each.includes(chosen));
  block?.splice(block.indexOf(chosen), 1, ...replacement(chosen));
}

function insert({ random, workflow }: Author, statement: Statement): void {
  const block = random.from(allBlocks(workflow.body));
  block.splice(random.below(block.length + 1), 0, statement);
}

/** Puts consecutive statements into a new one. Results that are used behind it get a `let` before it. */
function wrap({ random, workflow }: Author, maxLength: number, wrapper: (body: Block) => Statement): void {
  const block = random.from(allBlocks(workflow.body));
  const start = random.below(block.length + 1);
  const body = block.slice(start, start + 1 + random.below(maxLength));
  if (allSteps(body).length === 0) return;
  const usedLater = allStatements(block.slice(start + body.length)).flatMap(usedBy);
  const hoisted = body.filter(isLabelled).filter((step) => usedLater.includes(declaredBy(step)!));
  for (const step of hoisted) step.isHoisted = true;
  const declarations = hoisted.map(({ result }): Statement => ({ kind: "let", variable: result! }));
  block.splice(start, body.length, ...declarations, wrapper(body));
}

function labelledSteps({ workflow }: Author): Step[] {
  return allSteps(workflow.body).filter(isLabelled);
}

function moveWithinBlock({ random, workflow }: Author): Step | undefined {
  const block = random.from(allBlocks(workflow.body));
  const step = random.from(block.filter(isLabelled));
  if (step === undefined) return undefined;
  block.splice(block.indexOf(step), 1);
  block.splice(random.below(block.length + 1), 0, step);
  return step;
}

function moveAnywhere(author: Author): void {
  const moved: Block = [];
  replace(author, isLabelled, (step) => {
    moved.push(step);
    return [];
  });
  for (const step of moved) insert(author, step);
}

/** Changes the text of a step, but not what it does. */
function rewrite({ random }: Author, step: Step | undefined): void {
  if (step === undefined) return;
  step.hasOptions = random.chance(50);
  if (!step.hasOptions || random.chance(50)) step.wrapper = random.from(["helper", "race"] as const);
}

export const edits: readonly Edit[] = [
  {
    name: "add a try",
    fitsOlderFrames: true,
    ...harmless,
    apply: (author) => wrap(author, 5, (body) => author.tryAround(body)),
  },
  {
    name: "remove a try",
    fitsOlderFrames: true,
    ...harmless,
    apply: (author) => replace(author, isTry, ({ body }) => body),
  },
  {
    name: "add a catch or a finally",
    fitsOlderFrames: true,
    ...harmless,
    apply: (author) =>
      replace(author, isTry, (old) => [{ handler: [author.note()], finalizer: [author.note()], ...old }]),
  },
  {
    name: "add a retry loop",
    fitsOlderFrames: true,
    ...harmless,
    apply(author) {
      const form = author.random.from(["for", "bounded", "while"] as const);
      wrap(author, 2, (body) => ({ kind: "retry", form, variable: author.variable("attempt"), body }));
    },
  },
  {
    name: "add or remove within",
    fitsOlderFrames: true,
    ...harmless,
    apply({ random, workflow }) {
      const step = random.from(allSteps(workflow.body));
      if (step !== undefined) step.hasTimeout = !step.hasTimeout;
    },
  },
  {
    name: "rename the method",
    fitsOlderFrames: true,
    ...harmless,
    apply(author) {
      author.workflow.name = `work${author.id()}`;
    },
  },
  {
    name: "rename variables",
    ...harmless,
    apply(author) {
      const { random, workflow } = author;
      workflow.variableNames = workflow.variableNames.map((name) =>
        random.chance(40) ? `renamed${author.id()}` : name,
      );
    },
  },
  {
    name: "exchange the names of variables",
    ...harmless,
    comesAlone: true,
    apply: ({ workflow }) => void workflow.variableNames.reverse(),
  },
  {
    name: "invert an if",
    ...harmless,
    apply: (author) =>
      replace(author, isIf, (old) => [{ ...old, isNegated: !old.isNegated, body: old.otherwise, otherwise: old.body }]),
  },
  {
    name: "return early",
    ...harmless,
    apply({ workflow: { body } }) {
      const last = body.at(-1)!;
      if (last.kind !== "if") return;
      const early: Block = [...last.otherwise, { kind: "return" }];
      body.splice(-1, 1, { ...last, isNegated: !last.isNegated, body: early, otherwise: [] }, ...last.body);
    },
  },
  {
    name: "add an if",
    ...harmless,
    apply: (author) =>
      wrap(author, 2, (body) => ({ kind: "if", flag: flagCount, isNegated: true, body, otherwise: [] })),
  },
  { name: "add a note", ...harmless, apply: (author) => insert(author, author.note([0])) },
  { name: "add a step", fitsOlderFrames: true, ...harmless, apply: (author) => insert(author, author.step()) },
  {
    name: "change an argument",
    ...harmless,
    comesAlone: true,
    apply: (author) => replace(author, isLabelled, (step) => [{ ...step, label: `${step.label}'` }]),
  },
  { name: "remove a step", ...harmless, comesAlone: true, apply: (author) => replace(author, isLabelled, () => []) },
  { name: "move a step within its block", mustTakeBack: true, apply: moveWithinBlock },
  { name: "move a step anywhere", apply: moveAnywhere },
  {
    name: "rewrite a step",
    keepsOrder: true,
    apply: (author) => rewrite(author, author.random.from(labelledSteps(author))),
  },
  { name: "move and rewrite a step", apply: (author) => rewrite(author, moveWithinBlock(author)) },
  {
    name: "move a step, and give all steps options",
    apply(author) {
      moveWithinBlock(author);
      for (const step of labelledSteps(author)) step.hasOptions = true;
    },
  },
];

/** Undefined if the edit does not fit the method. */
export function edited(workflow: Workflow, edit: Edit, random: Random): Workflow | undefined {
  for (let tries = 0; tries < 20; tries++) {
    const copy = structuredClone(workflow);
    edit.apply(new Author(random, copy));
    if (isValid(copy.body) && textOf(copy) !== textOf(workflow)) return copy;
  }
  return undefined;
}
