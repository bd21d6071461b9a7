/**
 * Describes a path through a world as a trace: which turn ran on which node, and what it consumed, sent, answered and
 * changed. The model keeps a turn's outputs as flat lists of pairs of numbers: (receiver, message) in `sent`, and
 * (caller, outcome) in `answered`.
 */
import { createHash } from "node:crypto";
import type { Action } from "../world/actions.ts";
import type { AppModel } from "../world/app-model.ts";
import { formatOutcome, formatInvocation, formatTarget, formatValues } from "../../sim/world/format-values.ts";
import { outcomePayload, readPayload } from "../../turn/state/payload.ts";
import { canonicalForm } from "../node/canonical-form.ts";
import { pendingWorkOf, stateDifference } from "../node/state-difference.ts";
import type { SentMessage, TraceStep } from "./counterexample.ts";
import type { StepTaken } from "../tables/model.ts";

/** The step of a start lists the work that it meets among its changes, each after this text. */
export const underWayMark = "under way: ";

export function traceOf(model: AppModel, steps: readonly StepTaken[]): TraceStep[] {
  /** For each channel, the steps that sent the messages that wait in it. */
  const senders = new Map<string, number[]>();
  const noteSent = (from: string, to: string, step: number): void => {
    senders.getOrInsert(`${from} ${to}`, []).push(step);
  };
  const born = steps[0]!;
  const underWay = model.nodes.flatMap((from) =>
    model.nodes.flatMap((to) =>
      Array.from(model.messages.inQueue(born.state[model.layout.queue(from.number, to.number)]!), (message) => ({
        from: from.name,
        to: to.name,
        payload: model.messages.payloadOf(message),
      })),
    ),
  );
  const trace: TraceStep[] = [
    {
      node: "",
      what: formatBeginning(model),
      ...drawnOf(model.drawnAtBirth(born.action)),
      action: born.action,
      of: model.initial().length,
      sent: underWay.map(({ from, to, payload }) => ({ from, to, what: formatTracedMessage(payload) })),
      answered: [],
      changes: [],
      digest: digestOf(
        model.nodes.map(({ number, states }) => canonicalForm(states.view(born.state[number]!).state)),
        underWay.map(({ payload }) => textForDigest(payload)),
      ),
    },
  ];
  for (const { from, to } of underWay) noteSent(from, to, 0);
  for (let at = 1; at < steps.length; at++) {
    const before = steps[at - 1]!.state;
    const actions = [...model.actions(before)];
    const { node, words, effect, event, from, client, isCrash, parts = [] } = actions[steps[at]!.action]!;
    if (isCrash === true)
      for (const channel of senders.keys()) if (channel.split(" ").includes(node)) senders.delete(channel);
    const sent: SentMessage[] = [];
    const answered = [];
    const changes: string[] = [];
    for (const { node: name, effect: own } of [{ node, effect }, ...parts]) {
      for (let i = 0; i < own.sent.length; i += 2) {
        const to = model.nodes[own.sent[i]!]?.name;
        const what = formatTracedMessage(model.messages.payloadOf(own.sent[i + 1]!));
        if (to !== undefined) sent.push({ ...(name === node ? {} : { from: name }), to, what });
      }
      for (let i = 0; i < own.answered.length; i += 2)
        answered.push({
          client: model.clients.names[model.clients.clientOf(own.answered[i]!)]!,
          what: formatOutcome(model.clients.states.outcome(own.answered[i + 1]!)),
        });
      const { number, states } = model.nodes.find((each) => each.name === name)!;
      const [earlier, later] = [states.copy(before[number]!), states.copy(own.to)];
      if (event?.kind === "start")
        changes.push(...[...pendingWorkOf(earlier), ...own.fates!].map((work) => underWayMark + work));
      changes.push(...stateDifference(earlier, later, event?.kind === "start"));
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
      ...(event?.kind === "start" ? { isStart: true } : {}),
      ...(effect.failure === undefined ? {} : { threw: effect.failure.split("\n", 1)[0]! }),
      ...drawnOf(effect.drawn),
      sent,
      answered,
      changes,
      digest: digestOfAction(model, { node, effect }),
    });
    for (const message of sent) noteSent(message.from ?? node, message.to, at);
  }
  return trace;
}

function digestOfAction(model: AppModel, { node, effect }: Pick<Action, "node" | "effect">): string {
  const { states } = model.nodes.find(({ name }) => name === node)!;
  const isSecond = (_: number, at: number): boolean => at % 2 === 1;
  return digestOf(
    [canonicalForm(states.view(effect.to).state)],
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
