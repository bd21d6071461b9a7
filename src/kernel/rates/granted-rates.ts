/**
 * The rates that have fewer starts in a period than the node has parts, so that part 0 grants each start. This file connects the two
 * sides of that protocol (rate-granter.ts, start-permits.ts) to the kernel: it routes their messages, stores their state in system
 * turns, and holds back what depends on these turns until they are durable (K2).
 */
import type { NodePart } from "../../base/part.ts";
import { Queue } from "../../base/queue.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { Rate } from "../../service/effect.ts";
import { hasPendingEffect } from "../../turn/sorted/effect-entries.ts";
import type { NodeState, StoredRate } from "../../turn/state/node-state.ts";
import type { KernelEffect } from "../contract/kernel-effect.ts";
import type { KernelOptions } from "../contract/kernel-options.ts";
import type { RateEvent, RateMessage } from "../contract/kernel-input.ts";
import { RateGranter } from "./rate-granter.ts";
import type { RatePorts } from "./rate-ports.ts";
import { slicesOf } from "./rate-shares.ts";
import { StartPermits } from "./start-permits.ts";

/** The connection on which part 0 talks to itself. */
const loopback = -1;

export interface GrantedRatesKernel {
  readonly state: NodeState;
  readonly executed: number;
  readonly clock: { readonly now: number; readonly skew: number; readonly processMs: number };
  readonly options: Pick<KernelOptions, "app" | "part">;
  readonly mayRunTurns: boolean;
  emit(effect: KernelEffect): void;
}

export interface GrantedRatesPorts extends Pick<RatePorts, "changed"> {
  rateOf(effect: string): Rate | undefined;
  /** The last turn that is durable. */
  durable(): number;
  runTurn(what: string, change: (state: NodeState) => void): void;
}

interface Sides {
  readonly permits: StartPermits;
  /** Only in part 0. */
  readonly granter: RateGranter | undefined;
}

export class GrantedRates {
  readonly #kernel: GrantedRatesKernel;
  readonly #ports: GrantedRatesPorts;
  /** By the name of the effect. */
  readonly #sides = new Map<string, Sides>();
  /** The effects whose state waits for a turn, and the actions that wait for that turn. */
  readonly #unwritten = new Set<string>();
  #actions: (() => void)[] = [];
  readonly #unsynced = new Queue<{ readonly turn: number; readonly actions: readonly (() => void)[] }>();
  readonly #ownMessages = new Queue<RateMessage>();

  /** Returns undefined if the app has no such rate. */
  static of(kernel: GrantedRatesKernel, ports: GrantedRatesPorts): GrantedRates | undefined {
    const { app, part } = kernel.options;
    if (part === undefined) return undefined;
    const rates = new Map<string, Rate>();
    for (const effect of Object.keys(app.effects)) {
      const rate = ports.rateOf(effect);
      if (rate !== undefined && rate.count < part.count) rates.set(effect, rate);
    }
    return rates.size === 0 ? undefined : new GrantedRates(part, rates, kernel, ports);
  }

  private constructor(
    part: NodePart,
    rates: ReadonlyMap<string, Rate>,
    kernel: GrantedRatesKernel,
    ports: GrantedRatesPorts,
  ) {
    this.#kernel = kernel;
    this.#ports = ports;
    const { state, clock } = kernel;
    for (const [effect, rate] of rates) {
      const found = state.rates?.get(effect);
      if (found === undefined || found.isSliceReserved) this.#unwritten.add(effect);
      const stored = shifted(found ?? firstStateOf(state, effect), clock.processMs - clock.now);
      const ratePorts = this.#portsOf(effect);
      const permits = new StartPermits(rate, slicesOf(rate, part), stored, ratePorts);
      const granter = part.index === 0 ? new RateGranter(rate, part.count, stored.grants, ratePorts) : undefined;
      this.#sides.set(effect, { permits, granter });
      if (granter !== undefined) permits.opened(loopback);
    }
  }

  #portsOf(effect: string): RatePorts {
    const { clock } = this.#kernel;
    return {
      now: () => clock.processMs,
      wallMs: () => clock.now + clock.skew,
      send: (connection, kind, ms = 0) => {
        const message: RateMessage = { effect, kind, ms: Math.ceil(ms) };
        if (connection === loopback) this.#ownMessages.push(message);
        else this.#kernel.emit({ kind: "rate", connection, message });
      },
      store: (whenDurable) => {
        this.#unwritten.add(effect);
        if (whenDurable !== undefined) this.#actions.push(whenDurable);
      },
      changed: this.#ports.changed,
    };
  }

  permitsOf(effect: string): StartPermits | undefined {
    return this.#sides.get(effect)?.permits;
  }

  hear({ part, connection, what }: RateEvent): void {
    if (typeof what === "object") {
      // During a deployment, the other part may have other effects.
      const sides = this.#sides.get(what.effect);
      sides?.granter?.hear(part, connection, what);
      sides?.permits.hear(connection, what);
      return;
    }
    for (const { permits, granter } of this.#sides.values())
      if (part !== 0) granter?.lost(part);
      else if (what === "opened") permits.opened(connection);
      else permits.closed();
  }

  /** Call it in each step, before the queues of effects are filled. */
  advance(): void {
    while (this.#hasDurable) for (const action of this.#unsynced.shift()!.actions) action();
    while (this.#ownMessages.length > 0) this.hear({ part: 0, connection: loopback, what: this.#ownMessages.shift()! });
    for (const { granter } of this.#sides.values()) granter?.advance();
  }

  /** Call it in each step, after the queues are filled. It runs a turn if a rate's state has changed. */
  write(): void {
    if (this.#unwritten.size === 0 || !this.#kernel.mayRunTurns) return;
    const { clock } = this.#kernel;
    const changes = new Map<string, StoredRate>();
    for (const effect of this.#unwritten) {
      const { permits, granter } = this.#sides.get(effect)!;
      changes.set(effect, shifted({ ...permits.stored, grants: granter?.stored ?? [] }, clock.now - clock.processMs));
    }
    this.#unwritten.clear();
    this.#ports.runTurn("the rates of effects are stored", (state) => {
      if (state.rates === undefined) touch(state).rates = new Map();
      const table = state.rates!;
      for (const effect of [...table.keys()]) if (!this.#sides.has(effect)) table.delete(effect);
      for (const [effect, stored] of changes) table.set(effect, { ...stored, grants: [...stored.grants] });
    });
    this.#unsynced.push({ turn: this.#kernel.executed, actions: this.#actions });
    this.#actions = [];
  }

  get #hasDurable(): boolean {
    return this.#unsynced.length > 0 && this.#unsynced.peek()!.turn <= this.#ports.durable();
  }

  /** Whether another step has something to do at once. */
  get hasReady(): boolean {
    return this.#ownMessages.length > 0 || this.#hasDurable;
  }

  /** When a step is needed although nothing happens, in ms since the start of the process. */
  get dueAt(): number {
    let at = Infinity;
    for (const { granter } of this.#sides.values()) at = Math.min(at, granter?.dueAt ?? Infinity);
    return at;
  }
}

/** Data of 0.6.0 have no reservation for a slice. The last one counts as used if they have calls of the effect. */
function firstStateOf(state: NodeState, effect: string): StoredRate {
  const hasCalls = hasPendingEffect(state, effect);
  return { promisedUntil: -Infinity, sliceStartAt: -Infinity, isSliceReserved: hasCalls, grants: [] };
}

/** Converts between node time and the time of this process. */
function shifted({ promisedUntil, sliceStartAt, isSliceReserved, grants }: StoredRate, ms: number): StoredRate {
  return {
    promisedUntil: promisedUntil + ms,
    sliceStartAt: sliceStartAt + ms,
    isSliceReserved,
    grants: grants.map((at) => at + ms),
  };
}
