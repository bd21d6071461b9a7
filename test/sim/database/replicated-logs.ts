/**
 * Puts the logs of a simulated world into a simulated database, with the code of production between the two, and lets go wrong what can: owners
 * that are lost, cut off or suspended while others take over, servers that fail, and commits whose outcome nobody is told.
 */
import { between, oneOf } from "#maceken/sim/time/choices.js";
import { maskedFaults } from "#maceken/sim/sim.js";
import type { InternalOptions } from "#maceken/sim/simulate.js";
import { messageOf } from "#maceken/base/error.js";
import { AppDefinition } from "#maceken/service/app.js";
import type { MachinePorts } from "#maceken/sim/machines/simulated-machine.js";
import type { SimulatedProcess } from "#maceken/sim/machines/simulated-process.js";
import type { Timeline } from "#maceken/sim/time/timeline.js";
import { LogOfProcess } from "./log-of-process.ts";
import { ProcessPorts } from "./process-ports.ts";
import { ReadWatch } from "./read-watch.ts";
import { type ReplicatedLog, type ReplicatedLogs, ReplicatedMachine } from "./replicated-machine.ts";
import { Servers } from "./servers.ts";

const faults = [
  "another machine starts the node",
  "two machines start the node",
  "the owner is cut off, and another machine starts the node",
  "the owner is suspended, and another machine starts the node",
  "the database is away",
  "the replica is away",
  "waits for the replica are cancelled",
  "connections are ended",
  "the primary restarts",
  "the primary is lost",
  "what was acknowledged without a copy is taken back",
  "the primary does not wait for its replica",
  "the owner is lost, and only standbys are left",
  "the owner stops",
  "a newer version is deployed",
  "a standby is cut off",
  "a standby is suspended",
  "a standby misses that a failover takes back what it has read",
] as const;
type Fault = (typeof faults)[number];

const mostFaults = 10;
const longestMs = 4_000;
const waitsMs = [0, 3_000, Infinity, Infinity];
const mostStandbys = 2;
/** After this time an operator starts the node again if it has been given up. */
const operatorMs = 2_000;
/** In this time a standby takes over if nothing else goes wrong. */
const takeOverMs = 2_000;
/** In this time a node runs again, whatever has gone wrong. */
const recoveryMs = 15_000;
const readEveryMs = 40;
/** In this time a process that has started is a standby, and knows what the node does. */
const followsMs = 500;
/** In this time a standby reads what has become visible. */
const readsMs = 300;

/**
 * Options with which `simulate` has all logs in a database. Counts what happens there. Clocks are not set: a machine whose wall clock is set back
 * just as it resumes cannot know that it was suspended.
 */
export function replicated(counts: Record<string, number> = {}): InternalOptions {
  return {
    faults: maskedFaults.filter((kind) => kind !== "clock jump"),
    faultyMs: 10_000,
    settleMs: 60_000,
    logs: () => new DatabaseLogs(counts),
  };
}

/** The same without faults, but that each owner is lost at some time, and nobody starts its node again: a standby takes over at once. */
export function onlyStandbys(counts: Record<string, number>): InternalOptions {
  // With a schedule, even an empty one, the logs are read again.
  return { ...replicated(counts), faults: [], schedule: [], logs: () => new DatabaseLogs(counts, true) };
}

/** What these logs need of the simulated world. */
interface LoggedWorld {
  readonly timeline: Timeline;
  readonly machines: ReadonlyMap<string, ReplicatedMachine>;
  violated(property: string, what: string): void;
}

class DatabaseLogs implements ReplicatedLogs {
  /** How often each has happened, and how often another process has come to own a log. */
  readonly counts: Record<string, number>;
  #world!: LoggedWorld;
  #servers!: Servers;
  #processes: ProcessPorts[] = [];
  /** The newest version of each node's app. */
  readonly #deployed = new Map<string, number>();
  #reads!: ReadWatch;
  readonly #isCalm: boolean;
  #lostPerMille = 0;
  #isHealed = false;

  constructor(counts: Record<string, number>, isCalm = false) {
    this.counts = counts;
    this.#isCalm = isCalm;
  }

  machine(ports: MachinePorts): ReplicatedMachine {
    return new ReplicatedMachine(ports, this);
  }

  begin(world: LoggedWorld, faultyMs: number): void {
    this.#world = world;
    this.#servers = new Servers(world.timeline);
    this.#reads = new ReadWatch(this.#servers, (property, what) => world.violated(property, what));
    const { choices } = world.timeline;
    const start = (machine: ReplicatedMachine): void =>
      void world.timeline.after(between(choices, 0, 1_000, "standbys"), undefined, () => machine.startElsewhere());
    if (this.#isCalm) return this.#loseOwners(faultyMs, start);
    for (const machine of world.machines.values())
      for (let left = choices.choose(mostStandbys + 1, "standbys"); left > 0; left--) start(machine);
    this.#lostPerMille = oneOf(choices, [0, 5, 50], "database faults");
    for (let left = choices.choose(mostFaults + 1, "database faults"); left > 0; left--) {
      const fault = oneOf(choices, faults, "database faults");
      world.timeline.after(between(choices, 0, faultyMs, "database faults"), undefined, () => {
        if (!this.#isHealed) this.#inject(fault);
      });
    }
  }

  #loseOwners(faultyMs: number, start: (machine: ReplicatedMachine) => void): void {
    const world = this.#world;
    const { machines, timeline } = world;
    for (const machine of machines.values()) {
      start(machine);
      timeline.after(between(timeline.choices, faultyMs / 2, faultyMs, "lost owner"), undefined, () => {
        machine.kill();
        timeline.after(takeOverMs, undefined, () => {
          if (!machine.isReady)
            world.violated("a standby takes over at once", `${machine.name} has not run for ${takeOverMs} ms`);
        });
      });
    }
  }

  #inject(fault: Fault): void {
    const { machines, timeline } = this.#world;
    const { choices } = timeline;
    const servers = this.#servers;
    const ms = between(choices, 0, longestMs, "database faults");
    const machine = oneOf(choices, [...machines.values()], "database faults");
    const owner = this.#processes.find(({ process }) => process === machine.process);
    const others = this.#processes.filter((each) => each !== owner && !each.process.isDead);
    const other = others[choices.choose(Math.max(1, others.length), "database faults")];
    const later = (action: () => void): void => void timeline.after(ms, undefined, action);
    const loseOwner = (): void => {
      machine.kill();
      timeline.after(2 * longestMs, undefined, () => machine.start());
    };
    this.#count(fault);
    timeline.note(fault.includes("node") ? machine.name : "", `FAULT ${fault}, ${Math.round(ms)} ms`);
    switch (fault) {
      case "another machine starts the node":
        return machine.startElsewhere();
      case "two machines start the node":
        machine.startElsewhere();
        return machine.startElsewhere();
      case "the owner is cut off, and another machine starts the node":
        owner?.cut();
        later(() => owner?.join());
        return machine.startElsewhere();
      case "the owner is suspended, and another machine starts the node":
        owner?.process.clock.slept(ms);
        owner?.process.stall(ms);
        return machine.startElsewhere();
      case "the database is away":
        for (const each of this.#processes) each.cut();
        return later(() => this.#join());
      case "the replica is away":
        servers.isReplicaAway = true;
        return later(() => servers.joinReplica());
      case "waits for the replica are cancelled":
        return servers.cancel();
      case "connections are ended":
        return servers.terminate(() => true);
      case "the primary restarts":
        return servers.restart(ms);
      case "the primary is lost":
        return servers.failOver(ms, ms);
      case "what was acknowledged without a copy is taken back":
        servers.isReplicaAway = true;
        timeline.after(ms / 2, undefined, () => servers.cancel());
        return later(() => {
          servers.cancel();
          // Otherwise it sends the same again.
          if (choices.choose(2, "database faults") === 0) loseOwner();
          timeline.after(between(choices, 0, 20, "database faults"), undefined, () => {
            servers.failOver(ms / 4, ms / 4);
            servers.joinReplica();
          });
        });
      case "the primary does not wait for its replica":
        servers.setWaits(false);
        return later(() => servers.setWaits(true));
      case "the owner is lost, and only standbys are left":
        return loseOwner();
      case "the owner stops":
        return machine.process && machine.stop(machine.process);
      case "a newer version is deployed":
        this.#deployed.set(machine.name, (this.#deployed.get(machine.name) ?? 1) + 1);
        return machine.startElsewhere();
      case "a standby is cut off":
        other?.cut();
        return later(() => other?.join());
      case "a standby is suspended":
        other?.process.clock.slept(ms);
        return other?.process.stall(ms);
      case "a standby misses that a failover takes back what it has read":
        machine.startElsewhere();
        return void timeline.after(followsMs, undefined, () => {
          servers.isReplicaAway = true;
          timeline.after(readsMs, undefined, () => servers.cancel());
          timeline.after(2 * readsMs, undefined, () => {
            const standby = this.#processes.find(
              (each) => each.process.name === machine.name && each.process !== machine.process && !each.process.isDead,
            );
            standby?.cut();
            loseOwner();
            machine.startElsewhere();
            servers.failOver(ms / 10, ms / 10);
            servers.joinReplica();
            timeline.after(longestMs, undefined, () => standby?.join());
          });
        });
    }
  }

  #join(): void {
    for (const each of this.#processes) each.join();
  }

  #count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  heal(): void {
    this.#isHealed = true;
    this.#lostPerMille = 0;
    for (const each of this.#processes) each.lostPerMille = 0;
    this.#join();
    this.#servers.heal();
    const { machines, timeline } = this.#world;
    for (const machine of machines.values())
      timeline.after(recoveryMs, undefined, () => {
        if (!machine.isReady)
          this.#world.violated("somebody takes over", `${machine.name} has not run for ${recoveryMs / 1000} s`);
      });
  }

  deployed(node: string, app: AppDefinition): AppDefinition {
    const newest = this.#deployed.get(node) ?? app.version;
    // Whoever starts a process may not know of the newest version.
    const isOld = !this.#isHealed && newest > app.version && this.#world.timeline.choices.choose(4, "version") === 0;
    return new AppDefinition({ ...app, version: isOld ? newest - 1 : newest }, app.factories, app.effects);
  }

  open(process: SimulatedProcess): ReplicatedLog {
    const { timeline, machines } = this.#world;
    const { choices } = timeline;
    const { name, app } = process;
    const machine = machines.get(name)!;
    const own = new ProcessPorts(process, this.#servers, timeline);
    own.lostPerMille = this.#lostPerMille;
    this.#processes = this.#processes.filter((each) => !each.process.isDead);
    this.#processes.push(own);
    const answers = (): void => {
      if (!own.isOwner)
        this.#world.violated(
          "a former owner answers nothing",
          `${own.owner} answers, and another owns the log of ${name}`,
        );
    };
    /** It has said that it does not upgrade the data after a crash. */
    let isPatient = false;
    let { version } = app;
    const options = {
      waitMs: this.#isCalm ? Infinity : oneOf(choices, waitsMs, "wait"),
      takesOver: choices.choose(2, "take over") === 0,
    };
    const log = new LogOfProcess(own, options, {
      onNote: ({ message }) => {
        timeline.note(name, message);
        if (message.startsWith("this process is a standby")) isPatient = message.includes("not after a crash");
        if (message.includes("This process does not take over"))
          timeline.after(operatorMs, undefined, () => machine.startElsewhere());
      },
      opens: () => void (version = machine.kernel?.view.state.version ?? version),
      owned: () => {
        this.#count("a log has a new owner");
        if (version < app.version) this.#count("the data are upgraded");
        if (isPatient && version < app.version && !own.hasFoundStopped)
          this.#world.violated("a crash never upgrades", `${name} goes from version ${version} to ${app.version}`);
        // What a former owner has sent may arrive just now, before the new one has written anything.
        for (const each of this.#processes)
          if (each.process.name === name && choices.choose(2, "late commit") === 0) each.join();
      },
      answers,
      asked: () => machine.stop(process),
    });
    if (app.factories.has("ledger")) this.#readLater(process, log, answers);
    return log;
  }

  /** What only reads leaves no trace in the log, so no fence stops it. */
  #readLater(process: SimulatedProcess, log: LogOfProcess, answers: () => void): void {
    const { timeline } = this.#world;
    const read = { service: "ledger", method: "read", args: [], via: "http" } as const;
    timeline.after(readEveryMs, process, () => {
      this.#readLater(process, log, answers);
      const { standby } = log;
      if (process.isReady)
        process.driver!.submit(read, (outcome) => {
          if (!outcome.ok) return;
          answers();
          this.#reads.node(outcome.value as string[], timeline.nowMs);
        });
      else if (!process.isReady && standby?.answersReads === true) {
        const outcome = standby.answerRead(read);
        if (!outcome.ok)
          return this.#world.violated(
            "a standby answers what only reads",
            `${process.name}: ${messageOf(outcome.error)}`,
          );
        this.#count("a standby answers");
        this.#reads.standby(outcome.value as string[], standby.ageMs / process.clock.rate, timeline.nowMs);
      }
    });
  }
}
