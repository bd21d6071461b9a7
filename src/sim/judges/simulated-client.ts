/**
 * A client of the world. The client makes its calls one after the other, in one session. Like a real client, it repeats a call
 * with the same number if the node died or was not ready, or if the answer was lost. Now and then it asks again for an
 * answer that it has, which must be the same (invariant K10). Each try goes to a random part of the node.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { isErasedOutcome } from "../../turn/state/kept-answers.ts";
import { sessionKey } from "../../turn/state/request-keys.ts";
import { between, chance } from "../time/choices.ts";
import { graphDifference } from "./graph-difference.ts";
import { bytesOf, copyOfOutcome, valuesOf } from "../world/message-copies.ts";
import type { SimulatedMachine } from "../machines/simulated-machine.ts";
import type { SimulatedProcess } from "../machines/simulated-process.ts";
import type { TimedCall } from "../world/linearizability.ts";
import { formatOutcome } from "../world/format-values.ts";
import type { Timeline } from "../time/timeline.ts";
import { askedName } from "../world/keys-of-kinds.ts";
import { kindOfCall, memberWith, namesOfParts } from "../world/members.ts";
import type { ClientCall, WorldDefinition } from "../world/world-definition.ts";
import { allClasses } from "../../heap/classes/class-registry.ts";
import { entryOf } from "../../service/message-table.ts";

export interface ClientPorts {
  readonly timeline: Timeline;
  /** The session's name. */
  readonly id: string;
  readonly name: string;
  readonly definition: WorldDefinition;
  readonly machines: ReadonlyMap<string, SimulatedMachine>;
  /** The longest time between an answer and the next call. */
  thinkMs(): number;
  /**
   * How many of a thousand answers are lost on the way. The same number of answers that did arrive are asked for once
   * more.
   */
  lostPerMille(): number;
  violated(property: string, what: string): void;
  /** Called after each new answer. */
  answered(): void;
}

export interface EncodedCall {
  readonly node: string;
  readonly service: string;
  readonly method: string;
  readonly args: Uint8Array;
  readonly user?: Uint8Array | undefined;
}

const retryMs = 50;
const latencyMs = 0.1;
/** Errors that mean that the node could not take the request yet. Such an error says nothing about the outcome of the call. */
const transientCodes: ReadonlySet<string> = new Set([
  "MK_HELD_BACK",
  "MK_CLIENT_STOPPED",
  "MK_KEYS_FULL",
  "MK_OUTBOX_FULL",
]);

export class SimulatedClient {
  readonly id: string;
  readonly name: string;
  readonly calls: EncodedCall[];
  readonly answers: Outcome<unknown>[] = [];
  /** The times of each answered call, in simulated ms. */
  readonly times: { readonly askedAtMs: number; readonly answeredAtMs: number }[] = [];
  /** When the present call was first made. */
  madeAtMs = 0;
  readonly #ports: ClientPorts;
  /** The process that has to answer the present call. */
  #asked: SimulatedProcess | undefined;
  #isAskingAgain = false;
  /** The process that has got the present call and not answered it. */
  #handling: SimulatedProcess | undefined;

  constructor(ports: ClientPorts, calls: readonly ClientCall[]) {
    this.#ports = ports;
    this.id = ports.id;
    this.name = ports.name;
    this.calls = calls.map(encoded);
    this.#addNextCall();
  }

  #addNextCall(): void {
    const { definition } = this.#ports;
    const next = definition.programs.has(this.name) ? definition.nextCall(this.name, this.answers) : undefined;
    if (next !== undefined) this.calls.push(encoded(next));
  }

  /** The machine that has the service of the call. */
  #ownerOf({ node, service }: EncodedCall): SimulatedMachine {
    return this.#ports.machines.get(memberWith(this.#ports.definition.nodes, node, service))!;
  }

  get made(): ClientCall[] {
    return this.calls.map(({ args, ...call }) => ({ ...call, args: valuesOf(args) }));
  }

  /** The client's calls to the services or the kind of this name, or to all services, with their times and outcomes. */
  history(service: string | undefined): TimedCall[] {
    const asked = this.waitsSinceMs;
    return this.calls.flatMap((call, at) => {
      const askedAtMs = this.times[at]?.askedAtMs ?? (at === this.answers.length ? asked : undefined);
      const isOfKind = service !== undefined && kindOfCall(this.#ports.definition.nodes, call) === service;
      if (askedAtMs === undefined || !(isOfKind || call.service === (service ?? call.service))) return [];
      const key = isOfKind ? call.service : undefined;
      const noted = { client: this.name, method: call.method, args: valuesOf(call.args), key, askedAtMs };
      const outcome = this.answers[at];
      return [outcome === undefined ? noted : { ...noted, outcome, answeredAtMs: this.times[at]!.answeredAtMs }];
    });
  }

  get isDone(): boolean {
    return this.answers.length === this.calls.length && !this.#isAskingAgain;
  }

  /** When the unanswered call was made; undefined if there is none. */
  get waitsSinceMs(): number | undefined {
    return this.answers.length < this.calls.length && this.madeAtMs > (this.times.at(-1)?.answeredAtMs ?? 0)
      ? this.madeAtMs
      : undefined;
  }

  /** Whether the node has run the call and owes the answer, so that the client can only wait. */
  get isWaiting(): boolean {
    const handling = this.#handling;
    if (handling?.isDead !== false || handling.kernel.view.waitingRequests > 0) return false;
    const { name, kernel } = this.#ownerOf(this.calls[this.#number - 1]!);
    if (name === handling.name) return true;
    const known = kernel?.view.state.keys.get(sessionKey(this.id, this.#number));
    return known?.outcome === null && known.answer === undefined;
  }

  /** Whether the client's next call is for a node that has departed. */
  get callsDeparted(): boolean {
    const call = this.calls[this.answers.length];
    return call !== undefined && this.#ownerOf(call).hasDeparted;
  }

  start(): void {
    if (this.isDone) return;
    const { timeline, thinkMs } = this.#ports;
    timeline.after(between(timeline.choices, 0, thinkMs(), "think time"), undefined, () => {
      this.madeAtMs = timeline.nowMs;
      this.#ask();
    });
  }

  /** The number of the present call, from 1. */
  get #number(): number {
    return this.answers.length + (this.#isAskingAgain ? 0 : 1);
  }

  #ask(): void {
    const { timeline, definition, machines } = this.#ports;
    const call = this.calls[this.#number - 1]!;
    if (this.#ownerOf(call).hasDeparted) return;
    const parts = namesOfParts(definition.nodes, call.node);
    const process = machines
      .get(parts[parts.length === 1 ? 0 : timeline.choices.choose(parts.length, "which part")]!)!
      .reached();
    if (process === undefined) return this.#retryLater();
    this.#asked = process;
    const number = this.#number;
    timeline.after(latencyMs, process, () => {
      this.#handling = process;
      process.driver!.submit(
        {
          service: askedName(definition.nodes.get(call.node)!.app, call.service),
          method: call.method,
          args: valuesOf(call.args),
          via: "client",
          caller: callerOfCall(call),
          session: { id: this.id, number, acknowledged: number - 1 },
        },
        (outcome) => {
          process.boundary();
          this.#handling = undefined;
          timeline.after(latencyMs, undefined, () => this.#answered(process, number, outcome));
        },
      );
    });
  }

  #retryLater(): void {
    this.#asked = undefined;
    this.#ports.timeline.after(retryMs, undefined, () => this.#ask());
  }

  /** Call it when a process has ended. The client then repeats a call that this process had not answered. */
  processEnded(process: SimulatedProcess): void {
    if (this.#asked === process) this.#retryLater();
  }

  #answered(process: SimulatedProcess, number: number, outcome: Outcome<unknown>): void {
    // The answer belongs to an earlier try, which was given up.
    if (this.#asked !== process || number !== this.#number) return;
    const { timeline, lostPerMille } = this.#ports;
    if (outcome.error instanceof MaceKenError && transientCodes.has(outcome.error.code)) return this.#retryLater();
    if (chance(timeline.choices, lostPerMille(), "lost answer")) return this.#retryLater();
    this.#asked = undefined;
    const copy = copyOfOutcome(outcome);
    if (this.#isAskingAgain) {
      this.#isAskingAgain = false;
      const difference = graphDifference(this.answers.at(-1), copy, "the answer");
      const call = this.calls[number - 1]!;
      // An erasure deletes the answers that its keys have given.
      if (difference !== undefined && !isErasedOutcome(outcome) && !mayReadAgain(this.#ports.definition, call))
        this.#ports.violated("K10 an answer does not change", `call ${number} of ${this.name}: ${difference}`);
    } else {
      this.answers.push(copy);
      this.times.push({ askedAtMs: this.madeAtMs, answeredAtMs: timeline.nowMs });
      this.#addNextCall();
      if (timeline.trace !== undefined) timeline.note("", `${this.name} is answered ${formatOutcome(copy)}`);
      this.#ports.answered();
      if (chance(timeline.choices, lostPerMille(), "asked again")) {
        this.#isAskingAgain = true;
        return this.#retryLater();
      }
    }
    this.start();
  }
}

/** Only a running node knows the class of a service without a kind, so any class counts. The reference run finds a write that has run twice. */
function mayReadAgain({ nodes }: WorldDefinition, { node, service, method }: EncodedCall): boolean {
  const kind = nodes.get(node)!.app.kinds.keyOf(service)?.kind;
  return (kind === undefined ? allClasses() : [kind]).some(({ type }) => entryOf(type, method)?.readOnly === true);
}

export function callerOfCall(call: EncodedCall): { readonly user: unknown; readonly id: string } | undefined {
  if (call.user === undefined) return undefined;
  const [user] = valuesOf(call.user);
  return { user, id: String((user as { id?: unknown } | null)?.id ?? user) };
}

function encoded({ node, service, method, args, user }: ClientCall): EncodedCall {
  const call = { node, service, method, args: bytesOf(args, `${service}.${method}`) };
  return user === undefined ? call : { ...call, user: bytesOf([user], "a user") };
}
