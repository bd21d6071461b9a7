/**
 * Real kernels with connections and records, for which a test decides when an input arrives, how far a clock goes, when a process
 * restarts and when a turn runs. Which turn that is, the kernel decides. Between turns a kernel waits as it does for a slow disk.
 */
import { nodeOfAddress, serviceOfAddress } from "#maceken/base/address.js";
import type { Outcome } from "#maceken/base/rejection.js";
import type { KernelCore } from "#maceken/kernel/kernel-core.js";
import type { InputFilter } from "#maceken/kernel/start/poison-inputs.js";
import type { NextTurn } from "#maceken/kernel/waiting/turn-queue.js";
import { frameType } from "#maceken/protocol/frame.js";
import { findService } from "#maceken/turn/state/service-table.js";
import type { SimulatedNode, SimulatedNodeOptions } from "../../lib/kernel-world/simulated-node.ts";
import { KernelWorld } from "../../lib/kernel-world/world.ts";
import { orderIn, type Program, worldOf } from "./programs.ts";

/** More lanes than a node of these programs has. */
const mostLanes = 8;

class Gate implements InputFilter {
  isWaiting = true;
  /** If given, other lanes go to the end of the round. */
  lane: string | undefined;
  /** If given, it is this owner's turn. */
  owner: string | undefined;
  taken: NextTurn | undefined;
  readonly #kernel: KernelCore;

  constructor(kernel: KernelCore) {
    this.#kernel = kernel;
    Object.defineProperty(kernel, "filter", { get: () => this, set() {} });
  }

  next(): NextTurn | undefined {
    if (this.isWaiting) return undefined;
    this.isWaiting = true;
    const { queue } = this.#kernel;
    const { owner } = this;
    if (owner !== undefined) queue.passTurns((owners) => Math.max(0, owners.indexOf(owner)));
    for (let passed = 0; passed < mostLanes; passed++) {
      const next = queue.next();
      if (next === undefined || next.lane.name === (this.lane ?? next.lane.name)) return (this.taken = next);
      queue.done(next);
    }
    return undefined;
  }

  ran(): void {}
  pauses(): void {}
}

class GatedWorld extends KernelWorld {
  override start(node: SimulatedNode): void {
    // The gate is there before the first step.
    let kernel: KernelCore | undefined;
    const set = (made: KernelCore | undefined): void => void ((kernel = made) && new Gate(made));
    Object.defineProperty(node, "kernel", { configurable: true, get: () => kernel, set });
    super.start(node);
  }
}

export class GatedKernels {
  readonly names: readonly string[];
  /** The messages of the errors that handlers have thrown. */
  readonly failures: string[] = [];
  readonly #world = new GatedWorld(() => 0);
  /** By receiver, the messages on their way. */
  readonly #held = new Map<string, Uint8Array[]>();
  /** Calls and outcomes of effects that have arrived and wait for their turn, by node. */
  readonly #arrived = new Map<string, string[]>();
  readonly #called = new Set<string>();
  /** By receiver, the connection on which they travel. */
  readonly #connections = new Map<string, number>();

  constructor(nodes: ReadonlyMap<string, SimulatedNodeOptions>) {
    const world = this.#world;
    this.names = [...nodes.keys()];
    world.perform = () => undefined;
    world.carry = (_, to, frames) => {
      this.#held.get(to.name)!.push(...frames.filter((frame) => frame[0] === frameType.message));
      return frames.filter((frame) => frame[0] !== frameType.message);
    };
    world.crashBefore = ({ name }, effect) => {
      if (effect.kind === "transmit") this.#connections.set(name, effect.connection);
      return undefined;
    };
    for (const name of this.names) {
      this.#held.set(name, []);
      this.#arrived.set(name, []);
    }
    const watch = {
      begins() {},
      ends() {},
      failed: (_: string, error: unknown) => void this.failures.push(String(error)),
    };
    for (const [name, options] of nodes) world.add(name, { ...options, kernelOptions: { watch } });
    this.#settle();
    // Nodes that meet for the first time note that in a turn.
    for (const name of [...this.names, ...this.names]) this.turn(name);
  }

  #node(name: string): SimulatedNode {
    return this.#world.nodes.get(name)!;
  }

  kernel(name: string): KernelCore {
    return this.#node(name).kernel!;
  }

  /** Does everything but turns. Dialling takes no time. */
  #settle(): void {
    const nodes = [...this.#world.nodes.values()];
    do {
      for (const { arrivals } of nodes) for (const arrival of arrivals) Object.assign(arrival, { dueAt: 0 });
      this.#world.run(0);
    } while (nodes.some(({ arrivals }) => arrivals.length > 0));
  }

  #tick(name: string): void {
    this.#node(name).again = true;
    this.#settle();
  }

  hasMessage(name: string): boolean {
    return this.#held.get(name)!.length > 0;
  }

  deliverMessage(name: string): void {
    const { arrivals } = this.#node(name);
    const frames = this.#held.get(name)!.splice(0, 1);
    arrivals.push({ input: { kind: "frames", connection: this.#connections.get(name)!, frames }, dueAt: 0 });
    this.#settle();
  }

  request(name: string, request: Parameters<KernelWorld["request"]>[1], client = ""): void {
    this.#arrived.get(name)!.push(client);
    this.#world.request(this.#node(name), request);
    this.#settle();
  }

  /** The keys of the effects whose outcomes have not arrived. */
  effects(name: string): string[] {
    return [...this.kernel(name).state.effects.keys()].filter((key) => this.isToCome(name, key));
  }

  protected isToCome(name: string, what: string): boolean {
    return !this.#called.has(what) && !this.#arrived.get(name)!.includes(what);
  }

  deliverOutcome(name: string, key: string, outcome: Outcome<unknown>): void {
    this.#arrived.get(name)!.push(key);
    this.#node(name).arrivals.push({ input: { kind: "effectDone", key, outcome }, dueAt: 0 });
    this.#settle();
  }

  /** Each node has its own clock. It never goes back. */
  advanceTo(name: string, nowMs: number): void {
    const ms = nowMs - this.kernel(name).clock.now;
    if (ms <= 0) return;
    this.#node(name).startedAt -= ms;
    this.#node(name).wallOffsetMs += ms;
    this.#tick(name);
  }

  /** Runs the next turn, if there is one. `lane`: the turn is of this lane, whichever is next in the round. `owner` likewise. */
  turn(name: string, lane?: string, owner?: string): NextTurn | undefined {
    const gate = this.kernel(name).filter as Gate;
    Object.assign(gate, { isWaiting: false, lane, owner, taken: undefined });
    this.#tick(name);
    const { taken } = gate;
    if (taken?.lane.name === "external" && taken.input.kind === "request")
      this.#called.add((taken.input.request.args[0] as { name: string } | undefined)?.name ?? "");
    return taken;
  }

  /** What had arrived and not run has to arrive again. Throws what the start throws with the `changed` options. */
  restart(name: string, changed: Partial<SimulatedNodeOptions> = {}): void {
    Object.assign(this.#node(name).options, changed);
    this.#world.crash(this.#node(name), "all");
    this.#arrived.set(name, []);
    for (const each of this.names) this.#held.set(each, []);
    this.#settle();
  }
}

/** The kernels of a drawn program. */
export class DrivenKernels extends GatedKernels {
  readonly #program: Program;

  constructor(program: Program) {
    super(
      new Map(
        Array.from(worldOf(program).nodes, ([name, { app }]) => [name, { app, dials: name === "b" ? ["a"] : [] }]),
      ),
    );
    this.#program = program;
  }

  get order(): string {
    return orderIn(this.#program, (address) =>
      findService(this.kernel(nodeOfAddress(address)).view.state, serviceOfAddress(address)),
    );
  }

  /** The clients whose calls have not arrived at the node. */
  clients(name: string): string[] {
    return this.#program.clients
      .filter(({ to, script }) => nodeOfAddress(to) === name && this.isToCome(name, script.name))
      .map(({ script }) => script.name);
  }

  deliverCall(name: string, client: string): void {
    const { script } = this.#program.clients.find((each) => each.script.name === client)!;
    this.request(name, { service: "it", method: "run", args: [structuredClone(script)] }, client);
  }

  /** Empty if each node has one service. The services of these programs are their own owners. */
  ownerOfTimer(name: string, id: number): string {
    return this.#program.isFair === true
      ? (this.kernel(name).executor.facts.receiverOf({ kind: "timer", id }) ?? "")
      : "";
  }
}
