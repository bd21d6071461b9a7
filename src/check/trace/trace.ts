/**
 * Describes a path through a world as a trace: which turn ran on which node, and what it consumed, sent, answered and
 * changed. The model keeps a turn's outputs as flat lists of pairs of numbers: (receiver, message) in `sent`, and
 * (caller, outcome) in `answered`.
 */
import { createHash } from "node:crypto";
import type { AppModel, Action } from "../world/app-model.ts";
import { formatOutcome, formatInvocation, formatTarget, formatValues } from "../../sim/world/format-values.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { outcomePayload, readPayload } from "../../turn/state/payload.ts";
import { canonicalForm } from "../node/canonical-form.ts";
import { stateDifference } from "../node/state-difference.ts";
import type { SentMessage, TraceStep } from "./counterexample.ts";
import type { StepTaken } from "../tables/model.ts";

export function traceOf(model: AppModel, steps: readonly StepTaken[]): TraceStep[] {
  /** For each channel, the steps that sent the messages that wait in it. */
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
          what: formatTracedMessage(model.messages.payloadOf(message)),
        }),
      ),
    ),
  );
  const initialPayloads = model.nodes
    .flatMap((from) =>
      model.nodes.flatMap((to) => [...model.messages.inQueue(born.state[model.layout.queue(from.number, to.number)]!)]),
    )
    .map((message) => model.messages.payloadOf(message));
  const trace: TraceStep[] = [
    {
      node: "",
      what: formatBeginning(model),
      ...drawnOf(model.drawnAtBirth(born.action)),
      action: born.action,
      of: model.initial().length,
      sent: underWay,
      answered: [],
      changes: [],
      digest: digestOf(
        model.nodes.map(({ number, states }) => stateText(states.view(born.state[number]!).state)),
        initialPayloads.map(textForDigest),
      ),
    },
  ];
  for (const message of underWay) note(message.from!, 0, [message]);
  for (let at = 1; at < steps.length; at++) {
    const before = steps[at - 1]!.state;
    const actions = [...model.actions(before)];
    const { node, words, effect, from, client, isCrash } = actions[steps[at]!.action]!;
    const { number, states } = model.nodes.find(({ name }) => name === node)!;
    if (isCrash === true)
      for (const channel of senders.keys()) if (channel.split(" ").includes(node)) senders.delete(channel);
    const sent: SentMessage[] = [];
    for (let i = 0; i < effect.sent.length; i += 2) {
      const to = model.nodes[effect.sent[i]!]?.name;
      const payload = model.messages.payloadOf(effect.sent[i + 1]!);
      if (to !== undefined) sent.push({ to, what: formatTracedMessage(payload) });
    }
    const answered = [];
    for (let i = 0; i < effect.answered.length; i += 2) {
      const outcome = model.clients.states.outcome(effect.answered[i + 1]!);
      answered.push({
        client: model.clients.names[model.clients.clientOf(effect.answered[i]!)]!,
        what: formatOutcome(outcome),
      });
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
      changes: stateDifference(states.copy(before[number]!), states.copy(effect.to)),
      digest: digestOfAction(model, { node, effect }),
    });
    note(node, at, sent);
  }
  return trace;
}

export function digestOfAction(model: AppModel, { node, effect }: Pick<Action, "node" | "effect">): string {
  const { states } = model.nodes.find(({ name }) => name === node)!;
  const isSecond = (_: number, at: number): boolean => at % 2 === 1;
  return digestOf(
    [stateText(states.view(effect.to).state)],
    effect.sent.filter(isSecond).map((message) => model.messages.payloadOf(message)),
    effect.answered
      .filter(isSecond)
      .map((outcome) => outcomePayload(0, model.clients.states.outcome(outcome), "an answer")),
  );
}

function drawnOf(drawn: string): Pick<TraceStep, "drawn"> {
  return drawn === "" ? {} : { drawn };
}

function formatBeginning({ nodes, stored }: AppModel): string {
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
 * A hash that is the same on every machine for the same pieces in the same order. 48 bits are enough, because it only
 * has to reveal accidental differences.
 */
function digestOf(...pieces: readonly (readonly (string | Uint8Array)[])[]): string {
  const hash = createHash("sha256");
  for (const piece of pieces.flat()) hash.update(`${piece.length} `).update(piece);
  return hash.digest("hex").slice(0, 12);
}

/** The first step's digest has the stored names of keys, as in the traces of all releases. */
function textForDigest(bytes: Uint8Array): string {
  const payload = readPayload(bytes);
  return payload.kind === "request"
    ? `${payload.service}.${payload.method}(${formatValues(payload.args)})`
    : formatTracedMessage(bytes);
}

function formatTracedMessage(bytes: Uint8Array): string {
  const payload = readPayload(bytes);
  if (payload.kind === "request") return formatInvocation(`${payload.service}.${payload.method}`, payload.args);
  return payload.kind === "outcome" ? formatOutcome(payload.outcome) : `${formatTarget(payload.what)} failed`;
}
