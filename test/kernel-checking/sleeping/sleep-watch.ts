/**
 * Follows the nodes of a run whose keys sleep. It decides when they sweep, checks the tries of the rate-limited effect,
 * and counts the events that a campaign must have met.
 */
import type { SortedMerge } from "#maceken/base/sorted-files.js";
import type { EffectRequest, KernelEffect } from "#maceken/kernel/contract/kernel-effect.js";
import type { KernelCore } from "#maceken/kernel/kernel-core.js";
import type { LoggedDisk } from "../../lib/kernel-world/logged-disk.ts";
import { LoggedSortedFiles } from "../../lib/kernel-world/logged-sorted-files.ts";
import { PlainSortedFiles } from "../../lib/kernel-world/plain-sorted-files.ts";
import type { SimulatedNode, SimulatedNodeOptions } from "../../lib/kernel-world/simulated-node.ts";
import type { KernelWorld } from "../../lib/kernel-world/world.ts";
import type { SleepScript } from "../scenario.ts";
import { hold } from "../witness.ts";
import { chargeIntervalMs } from "./bank.ts";
import type { TellerPorts } from "./teller.ts";

/** Figures of a kernel. Each rise of one counts as events of that name. */
const gauges: Readonly<Record<string, (kernel: KernelCore) => number>> = {
  "keys that fall asleep": ({ view }) => view.sleep!.sweeper.sleptCount,
  wakings: ({ view }) => view.sleep!.wokenCount,
  visits: ({ view }) => view.sleep!.visitCount,
  "births into the cache": ({ executor }) => executor.keyIndexes!.visits.counts.born,
  "buffer flushes": ({ view }) => view.sleep!.sweeper.flushCount,
  "timers that fall asleep": ({ keys, state }) => keys.totals().timers - state.timers.size,
  "effects that fall asleep": ({ keys, state }) => keys.totals().effects - state.effects.size,
};

/** What is known of one process of a node. */
interface Process {
  readonly figures: Map<string, number>;
  listedFiles: unknown;
  evictedBytes: number;
  /** The new files that are being written, and are not listed yet. */
  readonly unlisted: Set<number>;
  lastChargeAt: number;
}

export class SleepWatch implements TellerPorts {
  readonly count: TellerPorts["count"];
  readonly #world: KernelWorld;
  readonly #script: SleepScript;
  readonly #requestedSweeps = new Set<string>();
  readonly #processes = new WeakMap<KernelCore, Process>();
  /** The key of the effect that has charged each bill. */
  readonly #chargeKeys = new Map<string, string>();

  constructor(world: KernelWorld, script: SleepScript, count: TellerPorts["count"]) {
    this.#world = world;
    this.#script = script;
    this.count = count;
    world.perform = (name, args) => ({ ok: true, value: name === "charge" ? args[1] : null });
  }

  nodeOptions(name: string, logged: LoggedDisk | undefined): Partial<SimulatedNodeOptions> {
    const { sweeps, hasSlowReads = false } = this.#script;
    const sorted = logged === undefined ? new PlainSortedFiles() : new LoggedSortedFiles(logged, name);
    sorted.isSlow = hasSlowReads;
    const sleepsNow = (): boolean => sweeps === "always" || this.#requestedSweeps.delete(name);
    return { sorted, kernelOptions: { sleepsNow } };
  }

  requestSweep(node: SimulatedNode): void {
    this.#requestedSweeps.add(node.name);
    this.#world.send(node, { kind: "tick" });
  }

  /** Call it after each step of a kernel, including its start. */
  stepped(node: SimulatedNode): void {
    const kernel = node.kernel!;
    const process = this.#processOf(kernel);
    for (const [event, read] of Object.entries(gauges)) {
      const figure = read(kernel);
      const rise = figure - (process.figures.get(event) ?? figure);
      process.figures.set(event, figure);
      for (let counted = 0; counted < rise; counted++) this.count(event);
      if (rise > 0 && event === "visits" && process.unlisted.size > 0) this.count("visits while a file is written");
    }
    const { evictedBytes } = kernel.executor.keyIndexes!.cache;
    if (evictedBytes > process.evictedBytes) this.count("evictions");
    process.evictedBytes = evictedBytes;
    const files = kernel.state.sorted?.files;
    if (files === process.listedFiles) return;
    process.listedFiles = files;
    for (const { number } of files ?? []) process.unlisted.delete(number);
    if (node.taking !== undefined) this.count("files listed during a snapshot");
  }

  #processOf(kernel: KernelCore): Process {
    let process = this.#processes.get(kernel);
    if (process === undefined) {
      process = {
        figures: new Map(),
        listedFiles: undefined,
        evictedBytes: 0,
        unlisted: new Set(),
        lastChargeAt: -Infinity,
      };
      this.#processes.set(kernel, process);
    }
    return process;
  }

  /** Call it before an effect is performed. */
  leaves(node: SimulatedNode, effect: KernelEffect): void {
    const kernel = node.kernel!;
    const process = this.#processOf(kernel);
    if (effect.kind === "writeSorted") process.unlisted.add(effect.file.number);
    else if (effect.kind === "mergeSorted") this.#countMerge(kernel, effect.merge);
    else if (effect.kind === "prefetch") this.count("prefetches");
    else if (effect.kind === "outside" && effect.name === "charge") this.#checkCharge(process, effect);
  }

  #countMerge({ state }: KernelCore, merge: SortedMerge): void {
    const { files } = state.sorted!;
    const sources = files.filter((file) => merge.files.some(({ number }) => number === file.number));
    if (!sources.some(({ tombstones }) => tombstones > 0)) return;
    this.count(sources.includes(files.at(-1)!) ? "merges that drop tombstones" : "merges that keep tombstones");
  }

  /** A rate begins again with each process. */
  #checkCharge(process: Process, { key, args }: EffectRequest): void {
    const bill = args.join(" ");
    const sinceMs = this.#world.nowMs - process.lastChargeAt;
    hold(sinceMs >= chargeIntervalMs, () => `the charge of ${bill} starts ${sinceMs} ms after the one before`);
    process.lastChargeAt = this.#world.nowMs;
    const firstKey = this.#chargeKeys.get(bill) ?? key;
    hold(key === firstKey, () => `K10: ${bill} is charged with the keys ${firstKey} and ${key}`);
    this.#chargeKeys.set(bill, key);
  }
}
