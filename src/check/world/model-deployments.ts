/**
 * The deployments and rollbacks of a model, here both called *starts*: which can happen in a state, where each leads, and
 * what is wrong if one cannot happen. All parts of a node start in one action. They also decide which calls the clients
 * can make, and when held calls are retried.
 *
 * A start is *due* if it has to happen in the end. Deployments are due until a node is rolled back, and rollbacks from then on.
 */
import { isDeepStrictEqual } from "node:util";
import type { WorldDefinition } from "../../sim/world/world-definition.ts";
import { mismatchOf } from "../../turn/state/letter-inputs.ts";
import { waitingCalls } from "../../turn/state/waiting-calls.ts";
import { canRetry, isHeldLetter } from "../../turn/work/letter-view.ts";
import type { EventTable } from "../node/node-events.ts";
import { phases } from "../node/node-moment.ts";
import type { TurnEffect } from "../node/turn-table.ts";
import { type Successors, sourceFlag } from "../tables/model.ts";
import type { GapKind } from "../verdict/gaps.ts";
import type { SearchNotes } from "../verdict/search-notes.ts";
import type { ModelNode } from "./model-node.ts";
import type { Action } from "./actions.ts";
import type { ModelClients, NumberedCall } from "./model-clients.ts";
import type { StateLayout } from "./state-layout.ts";

export interface AppSource {
  /** The text of all modules of the app, without packages. The hashes mean the same as in `TurnPorts`. */
  readonly text: string;
  readonly programHash: string;
  readonly helpersHash: string;
}

/** What a search needs to know of the two releases. The first three fields are those of `DeploymentPlan`. */
export interface Releases {
  readonly release: string;
  readonly rollback: boolean;
  readonly order: readonly string[];
  /** The world of the earlier release. */
  readonly before: WorldDefinition;
  /** Whether the calls are generated, because there is no world. */
  readonly isGenerated: boolean;
  /** The nodes that are deployed. */
  readonly changed: ReadonlyMap<string, readonly [old: AppSource, present: AppSource]>;
  readonly gaps: readonly (readonly [GapKind, string])[];
  /** Searches add the reasons for which starts were refused. */
  readonly refusals: Set<string>;
}

/** What the deployed nodes run: all the old code, all the new, some of each, or all the old code again after a rollback. */
export type Stage = "old" | "new" | "mixed" | "back";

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
interface AcceptedStart {
  readonly start: NodeStart;
  readonly effects: readonly TurnEffect[];
}

/** What deployments need of their model (app-model.ts). */
export interface DeployingModel {
  readonly definition: WorldDefinition;
  readonly events: EventTable;
  readonly nodes: readonly ModelNode[];
  readonly layout: StateLayout;
  readonly clients: ModelClients;
  readonly notes: SearchNotes;
  sourceOfStart(index: number): number;
  failureNumber(failure: string): number;
  send(from: number, sent: readonly number[], successors: Successors): void;
}

/** What is under way in one state of a node. */
interface NodeWork {
  readonly isAtRest: boolean;
  /** The calls that are held because of a mismatch. Each is retried by `event` once that many `starts` have happened. */
  readonly held: readonly { readonly what: string; readonly event: number; readonly starts: number }[];
}

export class ModelDeployments {
  /** Whether a start was refused. */
  hasRefused = false;
  /** Whether a start was tried while work was under way. */
  #hasMetWork = false;
  readonly #model: DeployingModel;
  readonly #releases: Releases;
  /** The number of the event that starts the other release on a node. */
  readonly #event: number;
  readonly #deployed: readonly Pick<NodeStart, "index" | "name" | "parts">[];
  /** The result of `starts`, by the phases of the deployed nodes. */
  readonly #starts: (readonly NodeStart[])[] = [];
  /** By node and state. */
  readonly #work: NodeWork[][];

  constructor(model: DeployingModel, releases: Releases) {
    this.#model = model;
    this.#releases = releases;
    this.#event = model.events.numberOf({ kind: "start" }, "start");
    this.#work = model.nodes.map(() => []);
    this.#deployed = Array.from(releases.changed.keys(), (name, index) => {
      const parts = model.nodes.filter((node) => (node.states.ports.part?.node ?? node.name) === name);
      return { index, name, parts };
    });
    for (const [kind, name] of releases.gaps) model.notes.gap(kind, name, undefined);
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
    this.#starts[key] ??= this.#findStarts(state);
    return this.#starts[key];
  }

  #findStarts(state: Int32Array): NodeStart[] {
    const { order, rollback } = this.#releases;
    const isNew = (node: Pick<NodeStart, "parts">): boolean => this.#phaseOf(node, state) === phases.new;
    const goesBack = this.#deployed.some((node) => this.#phaseOf(node, state) === phases.back);
    return this.#deployed.flatMap((node): NodeStart[] => {
      const at = order.indexOf(node.name);
      const among = (names: readonly string[]) => this.#deployed.filter(({ name }) => at >= 0 && names.includes(name));
      if (this.#phaseOf(node, state) === phases.old)
        return among(order.slice(0, at)).every(isNew) ? [{ ...node, isRollback: false, isDue: !goesBack }] : [];
      const mayGoBack = rollback && isNew(node) && !among(order.slice(at + 1)).some(isNew);
      return mayGoBack ? [{ ...node, isRollback: true, isDue: goesBack }] : [];
    });
  }

  isDue(state: Int32Array): boolean {
    return this.starts(state).some(({ isDue }) => isDue);
  }

  accepted(state: Int32Array): AcceptedStart[] {
    return this.starts(state).flatMap((start) => this.waysOf(start, state).map((effects) => ({ start, effects })));
  }

  expand(state: Int32Array, successors: Successors): void {
    for (const start of this.starts(state)) {
      // Fairness must not skip a start for ever because it is refused now and then.
      if (this.refusalOf(start, state) === undefined)
        for (const effects of this.waysOf(start, state)) this.apply({ start, effects }, successors);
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
      const { to, sent, answered, failure } = effects[at]!;
      if (failure !== undefined) successors.set(this.#model.layout.failure, this.#model.failureNumber(failure));
      successors.set(number, to);
      this.#model.send(number, sent, successors);
      for (let i = 0; i < answered.length; i += 2)
        this.#model.clients.answer(answered[i]!, answered[i + 1]!, successors);
    }
  }

  /** The ways in which a start can go, each with an effect for each part. There are none if a part refuses. */
  waysOf({ parts }: NodeStart, state: Int32Array): TurnEffect[][] {
    this.#hasMetWork ||= !this.isAtRest(state);
    let ways: TurnEffect[][] = [[]];
    for (const { turns, number } of parts) {
      const effects = turns.get(state[number]!, this.#event);
      ways = ways.flatMap((way) => effects.map((effect) => [...way, effect]));
    }
    return ways;
  }

  /** Says why the start is refused, or returns undefined if it is not. */
  refusalOf(start: NodeStart, state: Int32Array): string | undefined {
    if (this.waysOf(start, state).length > 0) return undefined;
    const why = start.parts.map(({ turns, number }) => turns.refusals.get(state[number]!)).find(Boolean);
    const refusal = `the ${start.isRollback ? "rollback" : "deployment"} of ${start.name} is refused: ${why}`;
    const { refusals } = this.#releases;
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
    return nodes.every((node) => this.#workOf(node, state).isAtRest);
  }

  /** Describes the calls that are held because of a mismatch. */
  heldIn(state: Int32Array): string[] {
    return this.#model.nodes.flatMap((node) => this.#workOf(node, state).held.map(({ what }) => what));
  }

  /**
   * The events that retry held calls. A node retries them again and again, but only a start can change the result. So
   * each gets one retry for each start that has happened, and its last one comes after the last start.
   */
  retries(node: ModelNode, state: Int32Array): number[] {
    return this.#workOf(node, state).held.flatMap(({ event, starts }) => (starts <= this.#countIn(state) ? event : []));
  }

  #workOf(node: ModelNode, world: Int32Array): NodeWork {
    const number = world[node.number]!;
    const known = this.#work[node.number]!;
    if (known[number] !== undefined) return known[number];
    const { isIdle } = node.agenda(number);
    const { state } = node.states.view(number);
    const held = [...state.dead.values()].flatMap((letter, place) => {
      if (mismatchOf(letter) === undefined) return [];
      const event = this.#model.events.numberOf({ kind: "resend", place }, `r ${place}`);
      // The letter of a call that was given up is removed by its retry.
      const attempts = canRetry(state, letter) ? letter.attempts : Infinity;
      const what = `a call of ${node.name} that is held because of ${letter.error}`;
      return { what, event, starts: isHeldLetter(letter) ? attempts : 0 };
    });
    const [call] = waitingCalls(state);
    known[number] = { isAtRest: isIdle && call === undefined && state.calls.size + state.deferred.size === 0, held };
    return known[number];
  }

  /**
   * The calls that a client can make next. One with `isOptional` need not be made. A client follows the script of the new
   * world, and while the old code runs, it may follow that of the old world instead. If the two are equally long, it may change
   * between them at each call. If not, it stays with the old one, and makes after the deployment only calls that both have.
   */
  calls(state: Int32Array, client: number): readonly (NumberedCall & { readonly isOptional?: true })[] {
    const { definition, nodes, clients, layout } = this.#model;
    const { before, isGenerated } = this.#releases;
    const at = state[layout.client(client)]!;
    const present = clients.next(client, clients.states.following(at, false));
    const stage = this.stage(state);
    const isOnOld = clients.states.followsOld(at);
    if (isGenerated || clients.states.isWaiting(at) || (stage === "new" && !isOnOld))
      return present === null ? [] : [present];

    const phaseAt = ({ node }: NumberedCall): number | undefined =>
      nodes[node]!.presentBirth && nodes[node]!.states.moment(state[node]!).phase;
    const runsOld = (call: NumberedCall): boolean =>
      phaseAt(call) === undefined ? stage === "old" : phaseAt(call) !== phases.new;
    const [script = [], oldScript = []] = [definition, before].map((world) =>
      world.clients.get(clients.names[client]!),
    );
    const isAligned = script.length === oldScript.length || script.length * oldScript.length === 0;
    const old = clients.next(client, clients.states.following(at, true));
    if (isOnOld && !isAligned)
      return old !== null && (runsOld(old) || script.some((call) => isDeepStrictEqual(call, old.call))) ? [old] : [];

    const made = clients.states.madeBy(at);
    const mayChange = isAligned || isDeepStrictEqual(script.slice(0, made), oldScript.slice(0, made));
    const mayCallOld = old !== null && mayChange && old.key !== present?.key && runsOld(old);
    const others = mayCallOld ? [{ ...old, isOptional: true } as const] : [];
    if (present === null) return others;
    const { turns, number } = nodes[present.node]!;
    const isRefusedIn = (from: number): boolean => turns.get(from, present.event).some(({ isMismatch }) => isMismatch);
    if (phaseAt(present) === undefined || !runsOld(present) || !isRefusedIn(state[number]!))
      return [present, ...others];
    // The deployment may never come, after a rollback has begun.
    if (phaseAt(present) !== phases.old || !this.isDue(state)) return mayCallOld ? [old] : [present];
    const isRefusedByBoth = turns.get(state[number]!, this.#event).some(({ to }) => isRefusedIn(to));
    return isRefusedByBoth ? [present, ...others] : others;
  }

  /** Records the gap that only a complete search can know. */
  noteRest(): void {
    if (this.#deployed.length === 0) this.#model.notes.gap("unchanged", this.#releases.release, undefined);
    else if (!this.#hasMetWork) this.#model.notes.gap("idle", undefined, undefined);
  }
}
