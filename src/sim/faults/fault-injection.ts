/**
 * Carries out a fault plan: begins each fault at its time, and ends it. The effects of a fault on a disk, a link or a
 * process are in their own files.
 */
import { unreachable } from "../../base/assert.ts";
import { formatFault, type FaultKind, type PlannedFault } from "./fault-plan.ts";
import { MemoryDisk } from "../machines/memory-disk.ts";
import type { SimulatedMachine } from "../machines/simulated-machine.ts";
import type { Link, SimulatedNetwork } from "../machines/simulated-network.ts";
import type { Timeline } from "../time/timeline.ts";

export interface InjectionPorts {
  readonly timeline: Timeline;
  readonly network: SimulatedNetwork;
  readonly machines: ReadonlyMap<string, SimulatedMachine>;
  /** The machines of all parts of the node to which this part belongs. */
  partsWith?(name: string): readonly SimulatedMachine[];
  /**
   * Called when a node loses data or goes back to older data. From then on message numbers may repeat, and checks that
   * rely on them stop.
   */
  timeGoesBack(): void;
}

/** The original value of a setting, and the values of the faults that change it now, the latest last. */
interface Change {
  readonly before: unknown;
  readonly amounts: { readonly amount: unknown }[];
}

export class FaultInjection {
  readonly counts = new Map<FaultKind, number>();
  /** How many of a thousand answers to clients are lost. */
  lostAnswersPerMille = 0;
  readonly #ports: InjectionPorts;
  /**
   * Ends the faults that still last. Each is called when its time is over or when the world is healed, whichever comes
   * first.
   */
  readonly #open = new Set<() => void>();
  readonly #changes = new Map<object, Map<PropertyKey, Change>>();
  #isHealed = false;

  constructor(ports: InjectionPorts, plan: readonly PlannedFault[]) {
    this.#ports = ports;
    for (const fault of plan) {
      ports.timeline.after(fault.atMs, undefined, () => {
        if (!this.#isHealed) this.#inject(fault);
      });
    }
  }

  heal(): void {
    this.#isHealed = true;
    for (const undo of [...this.#open]) undo();
    for (const machine of this.#ports.machines.values()) machine.heal();
  }

  #undoAfter(ms: number, undo: () => void): void {
    const once = (): void => {
      if (this.#open.delete(once)) undo();
    };
    this.#open.add(once);
    this.#ports.timeline.after(ms, undefined, once);
  }

  #inject(fault: PlannedFault): void {
    const { timeline, network, machines, timeGoesBack } = this.#ports;
    const machine = "node" in fault ? machines.get(fault.node)! : undefined;
    if (machine?.hasDeparted === true) return;
    timeline.note("node" in fault ? fault.node : "", `FAULT ${formatFault(fault)}`);
    this.counts.set(fault.kind, (this.counts.get(fault.kind) ?? 0) + 1);
    const goBack = (afterMs: number, putBack: () => void): void =>
      this.#undoAfter(afterMs, () => {
        if (machine!.hasDeparted || this.#isHealed) return;
        timeGoesBack();
        putBack();
      });
    switch (fault.kind) {
      case "crash":
      case "power loss": {
        const power = fault.kind === "crash" ? undefined : fault.outcome;
        return machine!.dieSoon({ power, downMs: fault.downMs, again: fault.again ?? [] }, fault.operations ?? 0);
      }
      case "move":
        return machine!.move(fault.downMs);
      case "pause":
        return machine!.process?.stall(fault.ms);
      case "suspend":
        machine!.clock.slept(fault.ms);
        return machine!.process?.stall(fault.ms);
      case "clock jump":
        return machine!.clock.jump(fault.byMs);
      case "partition":
        return this.#block(
          fault.ms,
          [...network.links()].filter(({ from, to }) => fault.group.includes(from) !== fault.group.includes(to)),
        );
      case "one-way partition":
        return this.#block(fault.ms, [network.link(fault.from, fault.to)]);
      case "reset":
      case "half-open":
      case "bit flip":
        return this.#breakConnection(fault.node, fault.kind === "half-open");
      case "slow link":
        return this.#change(fault.ms, network.link(fault.from, fault.to), "latencyMs", fault.amount);
      case "lossy link":
        return this.#change(fault.ms, network.link(fault.from, fault.to), "lossPerMille", fault.amount);
      case "clogged link":
        return this.#change(fault.ms, network.link(fault.from, fault.to), "bytesPerMs", fault.amount);
      case "small reads":
        return this.#change(fault.ms, network.link(fault.from, fault.to), "maxReadBytes", fault.amount);
      case "stranger":
        return this.#stranger(fault.node, fault.bytes);
      case "slow disk":
        return this.#change(fault.ms, machine!.diskFaults, "slowness", fault.slowness);
      case "failed sync":
        return void machine!.diskFaults.failing.sync++;
      case "failed write":
        return void machine!.diskFaults.failing.write++;
      case "failed read":
        return void machine!.diskFaults.failing.read++;
      case "no space":
        return this.#noSpace(machine!, fault.spareBytes, fault.ms);
      case "lost answers":
        return this.#change(fault.ms, this as FaultInjection, "lostAnswersPerMille", fault.perMille);
      case "departure":
        return machine!.depart();
      case "old backup": {
        // Copies the files now, and puts the copy back later.
        const copy = machine!.backup();
        return goBack(fault.ageMs, () => machine!.replaceDisk(copy, "finds an old backup on its disk"));
      }
      case "restored backup": {
        const parts = this.#ports.partsWith?.(fault.node) ?? [machine!];
        const backups = parts.map((part) => part.backup());
        return goBack(fault.ageMs, () => parts.forEach((part, index) => part.restore(backups[index]!)));
      }
      case "lost disk":
        timeGoesBack();
        return machine!.replaceDisk(new MemoryDisk(), "has lost its disk", fault.downMs);
      default:
        unreachable(fault, "unknown fault");
    }
  }

  #block(ms: number, links: readonly Link[]): void {
    const { network } = this.#ports;
    for (const link of links) network.block(link);
    this.#undoAfter(ms, () => {
      for (const link of links) network.unblock(link);
    });
  }

  /**
   * Changes a value for a while. If several changes overlap, the latest one counts; after the last one, the original
   * value returns.
   */
  #change<T extends object, K extends keyof T>(ms: number, target: T, what: K, amount: T[K]): void {
    const changes = this.#changes.getOrInsert(target, new Map());
    const change = changes.getOrInsert(what, { before: target[what], amounts: [] });
    const own = { amount };
    change.amounts.push(own);
    target[what] = amount;
    this.#undoAfter(ms, () => {
      change.amounts.splice(change.amounts.indexOf(own), 1);
      target[what] = (change.amounts.at(-1)?.amount ?? change.before) as T[K];
      if (change.amounts.length === 0) changes.delete(what);
    });
  }

  /** A flipped bit ends the connection as well: TLS proves the peer's key, and also protects each byte. */
  #breakConnection(node: string, isHalf: boolean): void {
    const { network, timeline } = this.#ports;
    const ends = [...network.endsOf(node)].filter((end) => !end.isClosed && !end.other.isClosed);
    if (ends.length > 0) network.reset(ends[timeline.choices.choose(ends.length, "which connection")]!, isHalf);
  }

  /** Something that is no node connects to the node's port for peers, and sends `length` random bytes. */
  #stranger(node: string, length: number): void {
    const { network, timeline } = this.#ports;
    const say = network.stranger(node);
    if (say === undefined) return;
    const bytes = Uint8Array.from({ length }, () => timeline.choices.choose(256, "noise"));
    // Now and then, the noise begins with a plausible frame length.
    if (timeline.choices.choose(2, "noise") === 0) bytes.set([Math.min(255, length), 0, 0, 0].slice(0, length));
    say(bytes);
  }

  #noSpace(machine: SimulatedMachine, freeBytes: number, ms: number): void {
    machine.diskFaults.met = true;
    machine.disk.capacityBytes = machine.disk.usedBytes + freeBytes;
    // `#change` does not work here: a process that restarts has another disk object.
    this.#undoAfter(ms, () => {
      machine.disk.capacityBytes = Infinity;
    });
  }
}
