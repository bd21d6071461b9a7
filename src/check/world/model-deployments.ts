/**
 * The deployments and rollbacks of a model, here both called *starts*: which can happen in a state, where each leads, and
 * what is wrong if one cannot happen. All parts of a node start in one action.
 *
 * A start is *due* if it has to happen in the end. Deployments are due until a node is rolled back, and rollbacks from then on.
 */
import { mismatchOf } from "../../turn/state/letter-inputs.ts";
import { waitingCalls } from "../../turn/state/waiting-calls.ts";
import { phases } from "../node/node-moment.ts";
import type { TurnEffect } from "../node/turn-table.ts";
import { type Successors, sourceFlag } from "../tables/model.ts";
import type { SearchNotes } from "../verdict/search-notes.ts";
import type { Agenda, ModelNode } from "./model-node.ts";
import type { Action } from "./actions.ts";
import type { ModelClients } from "./model-clients.ts";
import type { StateLayout } from "./state-layout.ts";
import type { Deployment, Stage } from "./deployed-world.ts";

export const startIsAccepted = "a refused start is accepted in the end";

/** The report names at most this many reasons for refused starts. */
const maxRefusals = 12;

export interface NodeStart {
  /** The node's index among those that are deployed. */
  readonly index: number;
  readonly name: string;
  readonly parts: readonly ModelNode[];
  readonly isRollback: boolean;
  readonly isDue: boolean;
}

/** One way in which a start is accepted, with an effect for each part. */
export interface AcceptedStart {
  readonly start: NodeStart;
  readonly effects: readonly TurnEffect[];
}

/** What deployments need of their model (app-model.ts). */
interface DeployingModel {
  readonly nodes: readonly ModelNode[];
  readonly layout: StateLayout;
  readonly clients: ModelClients;
  readonly notes: SearchNotes;
  sourceOfStart(index: number): number;
  send(from: number, sent: readonly number[], successors: Successors): void;
}

export class ModelDeployments {
  readonly deployment: Deployment;
  /** The number of the event that starts the other release on a node. */
  readonly event: number;
  /** Whether a start was tried while work was under way. The next field says whether one was refused. */
  hasMetWork = false;
  hasRefused = false;
  readonly #model: DeployingModel;
  readonly #deployed: readonly Pick<NodeStart, "index" | "name" | "parts">[];
  /** The result of `starts`, by the phases of the deployed nodes. */
  readonly #starts = new Map<number, readonly NodeStart[]>();
  /** For each node, whether it has work in each of its states. */
  readonly #hasWork: boolean[][];

  constructor(model: DeployingModel, deployment: Deployment, event: number) {
    this.#model = model;
    this.deployment = deployment;
    this.event = event;
    this.#hasWork = model.nodes.map(() => []);
    this.#deployed = Array.from(deployment.changed.keys(), (name, index) => {
      const parts = model.nodes.filter((node) => (node.states.ports.part?.node ?? node.name) === name);
      return { index, name, parts };
    });
    for (const [kind, name] of deployment.gaps) model.notes.gap(kind, name, undefined);
  }

  #phaseOf({ parts: [first] }: Pick<NodeStart, "parts">, state: Int32Array): number {
    return first!.states.moment(state[first!.number]!).phase;
  }

  stage(state: Int32Array): Stage {
    let running = 0;
    for (const node of this.#deployed) if (this.#phaseOf(node, state) === phases.new) running++;
    if (running > 0 || this.#deployed.length === 0) return running === this.#deployed.length ? "new" : "mixed";
    return this.#countIn(state) === 0 ? "old" : "back";
  }

  /** The number of starts that have happened. */
  #countIn(state: Int32Array): number {
    return this.#deployed.reduce((sum, node) => sum + this.#phaseOf(node, state), 0);
  }

  /** The starts that may be tried next. */
  starts(state: Int32Array): readonly NodeStart[] {
    const key = this.#deployed.reduce((sum, node) => 3 * sum + this.#phaseOf(node, state), 0);
    if (!this.#starts.has(key)) this.#starts.set(key, this.#findStarts(state));
    return this.#starts.get(key)!;
  }

  #findStarts(state: Int32Array): NodeStart[] {
    const { order, rollback } = this.deployment;
    const isNew = (node: Pick<NodeStart, "parts">): boolean => this.#phaseOf(node, state) === phases.new;
    const goesBack = this.#deployed.some((node) => this.#phaseOf(node, state) === phases.back);
    return this.#deployed.flatMap((node): NodeStart[] => {
      const at = order.indexOf(node.name);
      const among = (names: readonly string[]) => this.#deployed.filter(({ name }) => at >= 0 && names.includes(name));
      if (this.#phaseOf(node, state) === phases.old)
        return among(order.slice(0, at)).every(isNew) ? [{ ...node, isRollback: false, isDue: !goesBack }] : [];
      const mayGoBack = rollback === true && isNew(node) && !among(order.slice(at + 1)).some(isNew);
      return mayGoBack ? [{ ...node, isRollback: true, isDue: goesBack }] : [];
    });
  }

  isDue(state: Int32Array): boolean {
    return this.starts(state).some(({ isDue }) => isDue);
  }

  accepted(state: Int32Array): AcceptedStart[] {
    return this.starts(state).flatMap((start) => this.#waysOf(start, state).map((effects) => ({ start, effects })));
  }

  expand(state: Int32Array, successors: Successors): void {
    for (const start of this.starts(state)) {
      // Fairness must not skip a start for ever because it is refused now and then.
      if (this.refusalOf(start, state) === undefined)
        for (const effects of this.#waysOf(start, state)) this.apply({ start, effects }, successors);
      else if (start.isDue) successors.fairness.push(-1, this.#model.sourceOfStart(start.index) | sourceFlag.blocked);
    }
  }

  *actions(state: Int32Array): Iterable<Action> {
    for (const { start, effects } of this.accepted(state)) {
      const [first, ...parts] = effects.map((effect, at) => ({ node: start.parts[at]!.name, effect }));
      const words = `is ${start.isRollback ? "rolled back" : "deployed"}${parts.length === 0 ? "" : " in all its parts"}`;
      const identity = `${start.name} ${words} ${effects.map(({ drawn }) => drawn).join()}`;
      yield { ...first!, words, identity, event: { kind: "start" }, parts };
    }
  }

  apply({ start, effects }: AcceptedStart, successors: Successors): void {
    successors.add(this.#model.sourceOfStart(start.index) | (start.isDue ? 0 : sourceFlag.optional));
    for (const [at, { number }] of start.parts.entries()) {
      const { to, sent, answered } = effects[at]!;
      successors.set(number, to);
      this.#model.send(number, sent, successors);
      for (let i = 0; i < answered.length; i += 2)
        this.#model.clients.answer(answered[i]!, answered[i + 1]!, successors);
    }
  }

  /**
   * The held calls that may be retried. A node retries them again and again, but only a start can change the result. So
   * each gets one retry for each start that has happened, and its last one comes after the last start.
   */
  retries({ held }: Agenda, state: Int32Array): Agenda["held"] {
    return held.filter(({ attempts }) => attempts <= this.#countIn(state));
  }

  /** The ways in which a start can go, each with an effect for each part. There are none if a part refuses. */
  #waysOf({ parts }: NodeStart, state: Int32Array): TurnEffect[][] {
    this.hasMetWork ||= !this.isAtRest(state);
    let ways: TurnEffect[][] = [[]];
    for (const { turns, number } of parts) {
      const effects = turns.get(state[number]!, this.event);
      ways = ways.flatMap((way) => effects.map((effect) => [...way, effect]));
    }
    return ways;
  }

  /** Says why the start is refused, or returns undefined if it is not. */
  refusalOf(start: NodeStart, state: Int32Array): string | undefined {
    if (this.#waysOf(start, state).length > 0) return undefined;
    const why = start.parts.map(({ turns, number }) => turns.refusals.get(state[number]!)).find(Boolean);
    const refusal = `the ${start.isRollback ? "rollback" : "deployment"} of ${start.name} is refused: ${why}`;
    const { refusals } = this.deployment;
    if (refusals.size < maxRefusals) refusals.add(refusal);
    this.hasRefused = true;
    return refusal;
  }

  /** The starts that must be possible in the end. A deployment is given up once a rollback has begun. */
  wanted(state: Int32Array): NodeStart[] {
    return this.starts(state).filter(({ isDue, isRollback }) => isDue || isRollback);
  }

  /** Finds a wanted start that is refused, while no other start is due and accepted. */
  stalled(state: Int32Array): NodeStart | undefined {
    const wanted = this.wanted(state);
    const refused = wanted.filter((start) => this.refusalOf(start, state) !== undefined);
    return wanted.some((start) => start.isDue && !refused.includes(start)) ? undefined : refused[0];
  }

  /** Whether no call, job, message, effect or one-shot timer is under way. */
  isAtRest(state: Int32Array): boolean {
    const { nodes, layout } = this.#model;
    for (let position = nodes.length; position < layout.client(0); position++) if (state[position] !== 0) return false;
    return nodes.every((node) => {
      const number = state[node.number]!;
      const known = this.#hasWork[node.number]!;
      known[number] ??= !node.agenda(number).isIdle || hasWaitingWork(node, number);
      return !known[number];
    });
  }

  /** Describes the calls that are held because of a mismatch. */
  heldIn(state: Int32Array): string[] {
    return this.#model.nodes.flatMap(({ name, number, states }) =>
      [...states.view(state[number]!).state.dead.values()].flatMap((letter) =>
        mismatchOf(letter) === undefined ? [] : [`a call of ${name} that is held because of ${letter.error}`],
      ),
    );
  }

  /** Records the gap that only a complete search can know. */
  noteRest(): void {
    const { release, changed } = this.deployment;
    if (changed.size === 0) this.#model.notes.gap("unchanged", release, undefined);
    else if (!this.hasMetWork) this.#model.notes.gap("idle", undefined, undefined);
  }
}

function hasWaitingWork({ states }: ModelNode, number: number): boolean {
  const { state } = states.view(number);
  const [call] = waitingCalls(state);
  return call !== undefined || state.calls.size + state.deferred.size > 0;
}
