/**
 * A violation as plain data, from which tables and diagrams are made, and the JSON file in which it is kept for a
 * replay. Everything that is read from such a file is checked, because the file may come from anybody. No I/O.
 */
import type { DeploymentPlan } from "../verdict/deployment-plan.ts";
import { MaceKenError } from "../../base/error.ts";
import type { Refinements } from "../tables/refinements.ts";

/**
 * A message that a step has sent.
 * @group Supporting types
 */
export interface SentMessage {
  /** The sender. Only given in the first step, in which every node may send, and in a deployment of several parts. */
  readonly from?: string;
  /** The node that gets it. */
  readonly to: string;
  /** The message as text: `bank.transfer("ann", 5)`, or the outcome of a call. */
  readonly what: string;
}

/**
 * One turn, or one crash, on the way to a violation.
 * @group Supporting types
 */
export interface TraceStep {
  /** Empty in the first step, in which every node starts. */
  readonly node: string;
  /** The message or timer as text: `bank.transfer("ann", 5)`. */
  readonly what: string;
  /** The number of this action among those that were possible in the state before. A replay needs it. */
  readonly action: number;
  /**
   * How many actions were possible. If a replay finds another number, something has changed or is not decided by the
   * world.
   */
  readonly of: number;
  /** The node whose message this step consumed, and the step that sent the message. */
  readonly from?: string;
  /** The step that sent the message which this one consumed. */
  readonly sentBy?: number;
  /** The client whose call this is. */
  readonly client?: string;
  /** The node crashed without durability: its state was lost, with the messages from it and to it that were not consumed. */
  readonly isCrash?: true;
  /** The node is deployed, or rolled back. */
  readonly isStart?: true;
  /** The first line of the error, if the handler threw one that is not a Rejection. */
  readonly threw?: string;
  /** What the turn got by chance, such as `random 0.25`. */
  readonly drawn?: string;
  /** The messages that the turn sent. */
  readonly sent: readonly SentMessage[];
  /** The answers that clients got. */
  readonly answered: readonly { readonly client: string; readonly what: string }[];
  /** What the turn changed, such as `bank.accounts.get("ann"): 10 -> 5`. */
  readonly changes: readonly string[];
  /**
   * A hash of the node's state after the turn and of all that the turn sent and answered. It also covers what the texts
   * above leave out because it is too long.
   */
  readonly digest: string;
}

/**
 * A property that does not hold, and the steps that lead there.
 * @group Supporting types
 */
export interface PropertyViolation {
  /** The name that the world gives it. */
  readonly property: string;
  /** What is wrong, as the property says it. */
  readonly what: string;
  /**
   * The steps that lead to the violation. If every state is explored and the property is an `always` property, no trace
   * is shorter. Empty for a `sometimes` property, which nothing leads to.
   */
  readonly trace: readonly TraceStep[];
  /**
   * For liveness properties: the last step leads back to the state after this one, so the steps in between can repeat
   * for ever. If this is undefined, nothing can happen after the last step, or random walks from there did not make the
   * property true.
   */
  readonly circleFrom?: number;
  /** The critical transition: the step after which the property can no longer come true. */
  readonly criticalAt?: number;
  /** The counterexample was found by a closer search, as with the option `closely`. */
  readonly closely?: true;
  /** The refinements with which that search ran. */
  readonly refined?: Refinements;
  /** For the check of a deployment: sentences that say what is to blame, and what to do. */
  readonly advice?: readonly string[];
}

/** A violation with all that is needed to show it. */
export interface Counterexample extends Omit<PropertyViolation, "trace"> {
  readonly nodes: readonly string[];
  readonly clients: readonly string[];
  readonly steps: readonly TraceStep[];
}

export interface MessagePath {
  readonly from: string;
  readonly to: string;
  readonly what: string;
  readonly sentAt: number;
  /** The step that consumes the message, or undefined if the message is still on its way at the end or was lost. */
  readonly consumedAt: number | undefined;
  /** Whether the message was lost in a crash of its sender or receiver. */
  readonly isLost: boolean;
}

/**
 * The messages of a trace in the order in which they were sent. Those from one node to another are also consumed in
 * that order, as channels guarantee.
 */
export function messagePaths(steps: readonly TraceStep[]): MessagePath[] {
  const consumers = new Map<string, number[]>();
  steps.forEach(({ node, from, sentBy }, at) => {
    if (from !== undefined && sentBy !== undefined) consumers.getOrInsert(channel(sentBy, from, node), []).push(at);
  });
  return steps.flatMap(({ node, sent }, sentAt) =>
    sent.map(({ from = node, to, what }) => {
      const consumedAt = consumers.get(channel(sentAt, from, to))?.shift();
      const isLost =
        consumedAt === undefined &&
        steps.some((step, at) => at > sentAt && step.isCrash === true && (step.node === from || step.node === to));
      return { from, to, what, sentAt, consumedAt, isLost };
    }),
  );
}

function channel(step: number, from: string, to: string): string {
  return `${step} ${from} ${to}`;
}

/** What trace-html.ts writes into its page for the page's script. */
export interface PageTrace extends Pick<Counterexample, "nodes" | "clients" | "what"> {
  readonly circleFrom: number | undefined;
  readonly criticalAt: number | undefined;
  readonly colours: number;
  readonly steps: readonly Omit<TraceStep, "sent" | "digest" | "action" | "drawn">[];
  readonly messages: readonly MessagePath[];
}

export const traceFormat = 1;

export interface TraceFile extends Counterexample {
  readonly kind: "maceken trace";
  readonly format: typeof traceFormat;
  /** The version of MaceKen that wrote the file. */
  readonly maceken: string;
  /** The path of the world's file, relative to the folder of the trace, with `/` between folders. */
  readonly world: string;
  /**
   * For a generated model, the paths of the apps by node, relative like `world`. The next field has the calls
   * (generate/scenario.ts).
   */
  readonly apps?: Readonly<Record<string, string>>;
  readonly scenario?: string;
  /** This field and the next ones mean the same as in CheckOptions. */
  readonly persistence?: "none";
  readonly faults?: readonly ("lost disk" | "restored backup")[];
  readonly crashes?: number;
  /** Data directories by node, relative to the folder of the trace. */
  readonly from?: Readonly<Record<string, string>>;
  /** Its release is the hash of a commit, or a folder relative to that of the trace, which begins with a dot. */
  readonly deployed?: DeploymentPlan;
}

/** The text of the file. Each step has a line, so that two traces can be compared line by line. */
export function writeTrace({ steps, ...rest }: TraceFile): string {
  const head = JSON.stringify(rest, null, 2).replace(/\n\}$/, "");
  return `${head},\n  "steps": [\n${steps.map((step) => `    ${JSON.stringify(step)}`).join(",\n")}\n  ]\n}\n`;
}

/** Reads and checks the text of a file. `name` is the file's name in error messages. Errors: MK_TRACE_INVALID. */
export function readTrace(text: string, name: string): TraceFile {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new MaceKenError("MK_TRACE_INVALID", `${name} is not JSON: ${(error as Error).message}`);
  }
  const wrong = (what: string): MaceKenError => new MaceKenError("MK_TRACE_INVALID", `${name} is not a trace: ${what}`);
  if (!isRecord(value) || value["kind"] !== "maceken trace") throw wrong('it does not say `"kind": "maceken trace"`');
  if (value["format"] !== traceFormat)
    throw new MaceKenError(
      "MK_TRACE_INVALID",
      `${name} has format ${JSON.stringify(value["format"])}, but this version reads format ${traceFormat}`,
    );
  for (const [field, isRight] of Object.entries(fields))
    if (!isRight(value[field])) throw wrong(`\`${field}\` is missing or has a wrong value`);
  if (value["refined"] === undefined)
    throw new MaceKenError(
      "MK_TRACE_INVALID",
      `${name} is from a release before 0.3.0, which numbered the steps differently`,
      {
        remedy: "Run the check again, to get a new trace.",
      },
    );
  const trace = value as unknown as TraceFile;
  const count = trace.steps.length;
  if (count === 0) throw wrong("it has no steps");
  for (const mark of ["circleFrom", "criticalAt"] as const)
    if ((trace[mark] ?? 0) >= count) throw wrong(`\`${mark}\` is not the number of a step`);
  trace.steps.forEach((step, at) => {
    const bad = Object.entries(stepFields).find(([field, isRight]) => !isRight(step[field as keyof TraceStep]))?.[0];
    if (bad !== undefined) throw wrong(`\`${bad}\` of step ${at} is missing or has a wrong value`);
    if ((step.sentBy ?? -1) >= at) throw wrong(`step ${at} consumes a message that was not sent before`);
    for (const node of [step.node, step.from, ...step.sent.map(({ to }) => to)])
      if (node !== undefined && node !== "" && !trace.nodes.includes(node))
        throw wrong(`step ${at} names ${JSON.stringify(node)}, which is not a node`);
  });
  return trace;
}

type Test = (value: unknown) => boolean;

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const isText: Test = (value) => typeof value === "string";
const isCount: Test = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const list =
  (of: Test): Test =>
  (value) =>
    Array.isArray(value) && value.every(of);
const maybe =
  (of: Test): Test =>
  (value) =>
    value === undefined || of(value);
const record =
  (of: Readonly<Record<string, Test>>): Test =>
  (value) =>
    isRecord(value) && Object.entries(of).every(([field, isRight]) => isRight(value[field]));

const fields: Readonly<Record<string, Test>> = {
  maceken: isText,
  world: isText,
  property: isText,
  what: isText,
  nodes: list(isText),
  clients: list(isText),
  circleFrom: maybe(isCount),
  criticalAt: maybe(isCount),
  persistence: maybe((value) => value === "none"),
  faults: maybe(list((value) => value === "lost disk" || value === "restored backup")),
  crashes: maybe(isCount),
  closely: maybe((value) => value === true),
  refined: maybe(record({ bounded: maybe(list(isText)), firings: maybe(isCount) })),
  from: maybe((value) => isRecord(value) && Object.values(value).every(isText)),
  apps: maybe((value) => isRecord(value) && Object.values(value).every(isText)),
  scenario: maybe(isText),
  deployed: maybe(record({ release: isText, order: maybe(list(isText)) })),
  advice: maybe(list(isText)),
  steps: list(isRecord),
};

const stepFields: Readonly<Record<keyof TraceStep, Test>> = {
  node: isText,
  what: isText,
  action: isCount,
  of: isCount,
  from: maybe(isText),
  sentBy: maybe(isCount),
  client: maybe(isText),
  isCrash: maybe((value) => value === true),
  isStart: maybe((value) => value === true),
  threw: maybe(isText),
  drawn: maybe(isText),
  sent: list(record({ from: maybe(isText), to: isText, what: isText })),
  answered: list(record({ client: isText, what: isText })),
  changes: list(isText),
  digest: isText,
};
