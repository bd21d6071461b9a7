/**
 * A node in a search with deployments. It can take over a state of another release, and treats mismatches as production does.
 *
 * A start takes the steps of production (executor/start/start-check.ts). The state goes through bytes into a new heap, as
 * it does through the log. The objects that come out of the start then move into the one heap of the new release.
 */
import { basename } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import { upkeepService } from "../../base/service-key.ts";
import { Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import { retryDeadLetter } from "../../executor/operator-turns.ts";
import { parkingOfMismatch } from "../../executor/parked-inputs.ts";
import type { RestartWork } from "../../executor/start/birth-and-restart.ts";
import { StartCheck } from "../../executor/start/start-check.ts";
import { formatSuspendedFate, suspendedFates } from "../../executor/start/suspended-fates.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { canHaveChildren, visitChildren } from "../../heap/classes/children.ts";
import { HeapLoader } from "../../heap/heap-loader.ts";
import { Heap } from "../../heap/heap.ts";
import { idOf, mark, shapeIn, unmark } from "../../heap/objects/mark.ts";
import { KeyView } from "../../keys/view/key-view.ts";
import { requestOf, type TurnInput } from "../../turn/contract/turn-input.ts";
import { TurnOutputs } from "../../turn/contract/turn-outputs.ts";
import type { TurnClock } from "../../turn/contract/turn-ports.ts";
import type { TurnResult } from "../../turn/contract/turn-result.ts";
import { activeTurn } from "../../turn/running/active-turn.ts";
import { isMismatch } from "../../turn/state/mismatches.ts";
import { declareTables, labelsOfRoot, type NodeState, type ReplyState } from "../../turn/state/node-state.ts";
import { readPayload } from "../../turn/state/payload.ts";
import { isHeldLetter } from "../../turn/work/letter-view.ts";
import { LoadedNode, type TurnEnd } from "./loaded-node.ts";
import { type NodeMoment, phases, type RanTurn } from "./node-moment.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { changeOfParameters, type ParameterList, parametersOf, parametersOfEffect } from "../../service/parameters.ts";
import { findMethod } from "../../service/service-class.ts";
import { TimedPromise } from "../../turn/state/timed-promises.ts";
import { otherParameters } from "../verdict/deployment-plan.ts";

const writer = new Writer(64 * 1024);

export class DeployedNode extends LoadedNode {
  /** What the start of this node has made of the suspended calls. */
  #fates: readonly string[] = [];

  /** Starts this node's app on a state of the node under another release, whose node must be open in that state. */
  takeOver(moment: NodeMoment): RanTurn {
    const { name, app, part, notes, turn } = this.ports;
    const bytes = encodeState(moment.node.state);
    const takesBack = moment.phase === phases.new ? moment.node.app.version : undefined;
    const started = new DeployedNode(this.ports);
    let outputs = new TurnOutputs();
    try {
      outputs = started.startFrom(moment, () => started.#load(bytes, takesBack));
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      const refusal = `${error.code}: ${error.message}`;
      return { outputs, error: turn.mistake, to: moment, endsOldestTimer: false, refusal };
    }
    const maySleep = [...(started.state.keyed?.keys() ?? [])].some((key) => app.maySleep(key));
    if (maySleep && (started.hasReachedOut || hasSent(outputs, started.state)))
      notes.gap("sleeping", part?.node ?? name, undefined);
    const [change] = changedParameters(moment.node, started);
    const ran = this.adopt(started, moment, outputs, () => moveState(started.heap, this.heap));
    return { ...ran, error: ran.error ?? change, fates: started.#fates };
  }

  /** Fills the empty heap, and returns what the first turn has to do. Throws a MaceKenError if the app does not fit the data. */
  #load(bytes: Uint8Array, takesBack: number | undefined): RestartWork {
    const { heap, executor } = this;
    const { name, app, part } = this.ports;
    // An object of a module may already belong to the heap that the search keeps.
    heap.owns = () => true;
    const loader = new HeapLoader(heap);
    loader.patch(new Reader(bytes), 1);
    const check = new StartCheck(loader, executor, { name, app, part, takesBack }, () => {});
    const replies: ReplyState[] = [];
    const outdated = check.finishHeap((reply) => replies.push(reply));
    check.compare(outdated);
    const fates = suspendedFates(this.state, app, new KeyView(executor), check.findings.sleeperPlan!);
    // The copy of an earlier release is in another folder each time.
    this.#fates = fates.map((fate) => formatSuspendedFate({ ...fate, where: fate.where && basename(fate.where) }));
    const work = check.requireFit(outdated);
    for (const reply of replies) executor.replies.loaded(reply);
    declareTables(heap, this.state);
    executor.watchFromHere();
    return { ...work, adoptIncarnation() {} };
  }

  override run(...turn: Parameters<LoadedNode["run"]>): RanTurn {
    const origin = requestOf(turn[0], this.state)?.origin;
    const isOneWay =
      origin?.kind === "local"
        ? this.executor.replies.to(origin.call) === undefined
        : origin?.kind === "node" && origin.call === 0;
    this.callError = undefined;
    this.hasReachedOut = false;
    const ran = { ...super.run(...turn), hasReachedOut: this.hasReachedOut };
    if (!isMismatch(this.callError)) return ran;
    const error = isOneWay ? `a one-way message is refused: ${this.callError}` : ran.error;
    return { ...ran, error, isMismatch: true };
  }

  protected override finish(input: TurnInput, result: TurnResult, isRetried: boolean, clock: TurnClock): TurnEnd {
    if (result.kind === "failed" && this.executor.facts.isHeldMismatch(input, result.error))
      return { outputs: this.#hold(input, result.error, clock), error: undefined };
    const end = super.finish(input, result, isRetried, clock);
    if (result.kind !== "committed" || !this.ports.release!.mustCatch || !isMismatch(result.callFailure)) return end;
    return { ...end, error: end.error ?? `a call ends with a mismatch that it does not catch: ${result.callFailure}` };
  }

  /** Holds a call whose message was refused. Its clients go on waiting, as those do that repeat a request with its idempotency key. */
  #hold(input: TurnInput, error: unknown, clock: TurnClock): TurnOutputs {
    const origins = Array.from(this.state.suspended ?? [], (call) => [call, call.origin] as const);
    const { outcome, options } = parkingOfMismatch(error);
    writer.reset();
    const { outputs } = this.executor.park(input, outcome, writer, clock, options);
    // The heap does not notice these writes, but the images that are taken after the turn do.
    for (const [call, origin] of origins) if (call.origin !== origin) call.origin = origin;
    outputs.answers = [];
    return outputs;
  }

  /** Sends the message of a held call again, or gives it up if nobody waits any more. It may only be called inside a system turn. */
  resend(place: number): void {
    const letter = [...this.state.dead.keys()][place]!;
    // The node itself would not retry the call of a client without an idempotency key (`#hold`).
    const by = isHeldLetter(this.state.dead.get(letter)!) ? "operator" : "node";
    retryDeadLetter(activeTurn("sending a message again"), this.executor.sleepers, letter, by);
  }
}

/** Encodes a state as the patch of a birth. The bytes are valid until the next use of this file. */
function encodeState(state: NodeState): Uint8Array {
  const heap = new Heap(labelsOfRoot);
  const marks = Array.from(objectsOf(state), (object) => ({ object, id: idOf(object), shape: shapeIn(object) }));
  // The marks of a search's objects come from many branches, so the objects are written as new ones.
  for (const { object, id } of marks) if (id > 0) unmark(object);
  writer.reset();
  heap.begin(true);
  try {
    heap.plant(state);
    heap.commit(writer);
    return writer.view();
  } finally {
    if (heap.isOpen) heap.undo();
    for (const { object, id, shape } of marks)
      if (id > 0) mark(object, id, shape!);
      else if (shapeIn(object)?.heap === heap) unmark(object);
  }
}

/** The objects that are stored with the root. */
function objectsOf(root: object): ReadonlySet<object> {
  const found = new Set([root]);
  const add = (value: unknown): void => {
    if (canHaveChildren(value)) found.add(value);
  };
  for (const object of found) {
    visitChildren(object, add);
    for (const key of Object.getOwnPropertySymbols(object)) add(Object.getOwnPropertyDescriptor(object, key)!.value);
  }
  return found;
}

/** Gives the root of `to` the content of the root of `from`, which must not be used afterwards. */
function moveState(from: Heap, to: Heap): void {
  for (const object of objectsOf(from.root)) if (shapeIn(object)?.heap === from) unmark(object);
  to.begin(true);
  const root = touch(to.root) as Record<string, unknown>;
  const earlier = { ...root };
  for (const name of Object.keys(root)) delete root[name];
  for (const [name, value] of Object.entries(from.root)) {
    const table = earlier[name];
    root[name] = value;
    if (!(table instanceof Map && value instanceof Map)) continue;
    // The node's tables keep their identity, because its executor and its canonical forms know them.
    table.clear();
    for (const [key, entry] of value) table.set(key, entry);
    root[name] = table;
  }
  writer.reset();
  to.commit(writer);
  declareTables(to, to.root as NodeState);
}

/** Whether the turn has sent a message of the program, or has started an effect. */
function hasSent({ messages, localIds, effectKeys }: TurnOutputs, { local }: NodeState): boolean {
  const requests = [
    ...messages.map(({ payload }) => readPayload(payload)),
    ...localIds.map((id) => local.get(id)).map((message) => (message && "request" in message ? message.request : {})),
  ];
  return effectKeys.length > 0 || requests.some((each) => "service" in each && each.service !== upkeepService);
}

interface WaitingWork {
  /** As `renamedParameters` names it. */
  readonly target: string;
  readonly parameters: ParameterList;
  readonly given: number;
}

/** Describes each effect, timer and callback that `earlier` has requested, and that `started` would carry out with other parameters. */
function* changedParameters(earlier: LoadedNode, started: LoadedNode): Iterable<string> {
  const requested = new Map(workOf(earlier));
  for (const [id, { target, parameters, given }] of workOf(started)) {
    const before = requested.get(id)?.parameters;
    if (before === undefined) continue;
    // In a rollback, only the release that goes knows of the rename.
    const undone = Object.entries(earlier.app.renamedParameters[target] ?? {}).map((pair) => pair.toReversed());
    const renames = started.runsEarlierRelease ? Object.fromEntries(undone) : started.app.renamedParameters[target];
    const change = changeOfParameters(before, parameters, renames, given);
    if (change === undefined) continue;
    const pairs = before.flatMap((name, at) => (name === parameters[at] ? [] : [`${name}: "${parameters[at]}"`]));
    const line = `renamedParameters: { "${target}": { ${pairs.join(", ").replaceAll("?", "")} } }`;
    const remedy =
      change === "renamed" ? `\nIf the values keep their meaning, say so in the options of the app: ${line}` : "";
    yield `${otherParameters}${target}(${before.join(", ")}) is now ${target}(${parameters.join(", ")})
Give the new one another name, and keep the old one until its work has ended.${remedy}`;
  }
}

function* workOf({ state, app }: LoadedNode): Iterable<readonly [id: string, WaitingWork]> {
  for (const { call, name, args } of state.effects.values()) {
    const effect = app.effects[name];
    if (effect !== undefined)
      yield [`effect ${call} ${name}`, { target: name, parameters: parametersOfEffect(effect), given: args.length }];
  }
  const methods = [
    ...state.timers
      .values()
      .map(({ id, service, method, args }) => [`timer ${id}`, service, method, args.length] as const),
    // A callback gets an outcome before its arguments.
    ...state.calls
      .values()
      .map(
        ({ call, service, method, context }) =>
          [`callback ${call}`, service, method, 1 + (context?.length ?? 0)] as const,
      ),
  ];
  for (const [id, service, name, given] of methods) {
    const method = service === null || service instanceof TimedPromise ? undefined : findMethod(service, name);
    if (typeof method !== "function") continue;
    const target = `${shortName(classOfInstance(service!)!.name)}.${name}`;
    yield [`${id} ${name}`, { target, parameters: parametersOf(method), given }];
  }
}
