/**
 * A trace of a world as data: which turns ran on which node, and what each consumed, sent, answered and changed.
 * Tables, diagrams and trace files are made from it. Plain JSON.
 */
import { createHash } from "node:crypto";
import type { AppModel } from "./app-model.ts";
import { outcomeInWords, valuesInWords } from "../../sim/world/value-words.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { outcomePayload, readPayload } from "../../turn/state/payload.ts";
import { canonicalForm } from "../node/canonical-form.ts";
import { stateDifference } from "../node/state-difference.ts";

/**
 * A message that a step has sent.
 * @group Supporting types
 */
export interface SentMessage {
  /** The sender. Only given in the first step, in which every node may send. */
  readonly from?: string;
  /** The node that gets it. */
  readonly to: string;
  /** The message in words: `bank.transfer("ann", 5)`, or the outcome of a call. */
  readonly what: string;
}

/**
 * One turn, or one crash, on the way to a violation.
 * @group Supporting types
 */
export interface TraceStep {
  /** Empty in the first step, in which every node starts. */
  readonly node: string;
  /** The message or timer in words: `bank.transfer("ann", 5)`. */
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
  /** The node crashed without Ken: its state was lost, with the messages from it and to it that were not consumed. */
  readonly isCrash?: true;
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
  /** It was found by a search with the option `closely`. */
  readonly closely?: true;
}

/** A state on a path, and the action that led to it. */
export interface StepTaken {
  readonly state: Int32Array;
  /** The number of the action among those of the state before. In the first step, the number of the initial state. */
  readonly action: number;
}

export function traceOf(model: AppModel, steps: readonly StepTaken[]): TraceStep[] {
  /** By channel, the steps that sent the messages that wait in it. */
  const senders = new Map<string, number[]>();
  const note = (from: string, step: number, sent: readonly SentMessage[]): void => {
    for (const { to } of sent) {
      const channel = `${from} ${to}`;
      const waiting = senders.get(channel);
      if (waiting === undefined) senders.set(channel, [step]);
      else waiting.push(step);
    }
  };
  const born = steps[0]!;
  const underWay = model.nodes.flatMap((from) =>
    model.nodes.flatMap((to) =>
      Array.from(
        model.messages.inQueue(born.state[model.layout.queue(from.number, to.number)]!),
        (message): SentMessage => ({
          from: from.name,
          to: to.name,
          what: messageInWords(model.messages.payloadOf(message)),
        }),
      ),
    ),
  );
  const trace: TraceStep[] = [
    {
      node: "",
      what: beginningInWords(model),
      ...drawnOf(model.drawnAtBirth(born.action)),
      action: born.action,
      of: model.initial().length,
      sent: underWay,
      answered: [],
      changes: [],
      digest: digestOf(
        model.nodes.map(({ number, states }) => stateText(states.view(born.state[number]!).state)),
        underWay.map(({ what }) => what),
      ),
    },
  ];
  for (const from of model.nodes)
    note(
      from.name,
      0,
      underWay.filter((message) => message.from === from.name),
    );
  for (let at = 1; at < steps.length; at++) {
    const before = steps[at - 1]!.state;
    const actions = [...model.actions(before)];
    const { node, words, effect, from, client, isCrash } = actions[steps[at]!.action]!;
    const { number, states } = model.nodes.find(({ name }) => name === node)!;
    if (isCrash === true)
      for (const channel of senders.keys()) if (channel.split(" ").includes(node)) senders.delete(channel);
    const sent: SentMessage[] = [];
    const payloads: Uint8Array[] = [];
    for (let i = 0; i < effect.sent.length; i += 2) {
      const to = model.nodes[effect.sent[i]!]?.name;
      const payload = model.messages.payloadOf(effect.sent[i + 1]!);
      payloads.push(payload);
      if (to !== undefined) sent.push({ to, what: messageInWords(payload) });
    }
    const answered = [];
    for (let i = 0; i < effect.answered.length; i += 2) {
      const outcome = model.clients.states.outcome(effect.answered[i + 1]!);
      payloads.push(outcomePayload(0, outcome, "an answer"));
      answered.push({ client: model.clients.names[effect.answered[i]! - 1]!, what: outcomeInWords(outcome) });
    }
    const sentBy = from === undefined ? undefined : senders.get(`${from} ${node}`)!.shift()!;
    trace.push({
      node,
      what: words,
      action: steps[at]!.action,
      of: actions.length,
      ...(from === undefined || sentBy === undefined ? {} : { from, sentBy }),
      ...(client === undefined ? {} : { client }),
      ...(isCrash === true ? { isCrash } : {}),
      ...(effect.failure === undefined ? {} : { threw: effect.failure.split("\n", 1)[0]! }),
      ...drawnOf(effect.drawn),
      sent,
      answered,
      changes: stateDifference(states.view(before[number]!).state, states.view(effect.to).state),
      digest: digestOf([stateText(states.view(effect.to).state)], payloads),
    });
    note(node, at, sent);
  }
  return trace;
}

function drawnOf(drawn: string): Pick<TraceStep, "drawn"> {
  return drawn === "" ? {} : { drawn };
}

function beginningInWords({ nodes, stored }: AppModel): string {
  if (stored.length === 0) return "every node is born";
  const names = stored.join(", ");
  return stored.length === nodes.length
    ? "every node as it was stored"
    : `${names} as stored, the other nodes are born`;
}

function stateText(state: NodeState): string {
  return canonicalForm(state).text;
}

/**
 * A hash that is the same on every machine for the same parts in the same order. 48 bits are enough, because it only
 * has to reveal accidental differences.
 */
function digestOf(...parts: readonly (readonly (string | Uint8Array)[])[]): string {
  const hash = createHash("sha256");
  for (const part of parts.flat()) hash.update(`${part.length} `).update(part);
  return hash.digest("hex").slice(0, 12);
}

function messageInWords(bytes: Uint8Array): string {
  const payload = readPayload(bytes);
  if (payload.kind === "request") return `${payload.service}.${payload.method}(${valuesInWords(payload.args)})`;
  return payload.kind === "outcome" ? outcomeInWords(payload.outcome) : `${payload.what} failed`;
}
