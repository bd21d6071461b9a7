/**
 * A deployment from version 1 to 2 on several machines, as a world for search.ts. Each machine decides by the real tables, on
 * rows of the others that are as old as their last round. The processes and the logs are a model.
 */
import assert from "node:assert/strict";
import { deploymentSteps } from "#maceken/cluster/rules/deployment-rules.js";
import { deploymentAmong } from "#maceken/cluster/rules/deployment-views.js";
import { nearness, place } from "#maceken/cluster/rules/placement.js";
import { placementAction } from "#maceken/cluster/rules/placement-rules.js";
import { restartsPart } from "#maceken/cluster/rules/restart-rules.js";
import type { DeploymentStage, MachineState } from "#maceken/node/discovery/machines-table.js";
import type { Move, World } from "./search.ts";

type Process = "none" | "starting" | "following" | "owner" | DeploymentStage;

interface Machine {
  readonly version: number;
  life: "coming" | "running" | "leaving" | "gone";
  processes: Process[];
  /** What it has published last. It stays for a while when the machine is killed. */
  row: MachineState | null;
  /** Parts that it has found to have a higher version. */
  outdated: number[];
  mayGiveUp: boolean;
}

interface Log {
  version: number;
  noted: number;
  /** Indexes of machines: the one that runs the part, and the one that has run its first turn and has paused that. */
  owner: number | null;
  prepared: number | null;
  /** Whether a new process has ever run its first turn on it. */
  wasTried: boolean;
  isSpoilt: boolean;
}

interface State {
  machines: Machine[];
  logs: Log[];
  /** An error or a note has named a remedy. */
  isToldRemedy: boolean;
  /** Something other than new work has gone wrong. */
  wasDisturbed: boolean;
  faults: number;
}

const plain: readonly Process[] = ["none", "starting", "following", "owner"];

function rowOf({ version, life, processes }: Machine, at: number): MachineState {
  const having = (holds: (process: Process) => boolean): number[] =>
    [...processes.keys()].filter((i) => holds(processes[i]!));
  const staged = having((process) => !plain.includes(process));
  return {
    id: "abc"[at]!,
    version,
    owns: having((process) => process === "owner"),
    follows: having((process) => process === "following"),
    starts: having((process) => process === "starting" || !plain.includes(process)),
    isLeaving: life === "leaving",
    takesBack: false,
    stages: Object.fromEntries(staged.map((index) => [index, processes[index] as DeploymentStage])),
  };
}

function replace(s: State, at: number, index: number, next: Process): void {
  const log = s.logs[index]!;
  s.machines[at]!.processes[index] = next;
  if (log.owner === at) log.owner = null;
  if (log.prepared === at) log.prepared = null;
}

function endMachine(s: State, at: number, isClean: boolean): void {
  const machine = s.machines[at]!;
  if (isClean) noteVersions(s, machine);
  for (const index of s.logs.keys()) replace(s, at, index, "none");
  Object.assign(machine, { life: "gone", outdated: [], mayGiveUp: false, row: isClean ? null : machine.row });
}

function ended(s: State, at: number, index: number, refusal?: string): void {
  const { processes, mayGiveUp } = s.machines[at]!;
  const end = { refusal, blames: refusal && "program", wasSignalled: !refusal, deploymentFailures: 1 } as const;
  if (restartsPart({ ...end, mayGiveUp, hasWorked: true, isOnlyPart: false } as never))
    replace(s, at, index, plain.includes(processes[index]!) ? "starting" : "loading");
  else endMachine(s, at, true);
}

function refuse(s: State, at: number, index: number): void {
  const isMixed = s.logs.some(({ version }) => version === 2);
  assert.ok(s.wasDisturbed || !isMixed, "work has made a later part refuse");
  s.isToldRemedy ||= isMixed;
  ended(s, at, index, "MK_FRAMES_OUTDATED");
}

function advance(s: State, at: number, index: number): void {
  const machine = s.machines[at]!;
  const { processes, version } = machine;
  const log = s.logs[index]!;
  const process = processes[index]!;
  if (process === "none" || process === "owner") return;
  const isFree = log.owner === null && log.prepared === null;
  if (log.version > version) {
    if (!machine.outdated.includes(index)) machine.outdated.push(index);
    ended(s, at, index, "MK_VERSION_LOWER");
  } else if (process === "starting") processes[index] = "following";
  else if (process === "settling") processes[index] = "settled";
  else if (process === "following" && isFree) {
    assert.equal(log.version, version, "a standby changes the version outside of a deployment");
    processes[index] = "owner";
    log.owner = at;
  } else if (process === "loading" || (process === "pausing" && log.prepared === null)) {
    if (log.version < version && log.isSpoilt) return refuse(s, at, index);
    if (process === "loading") processes[index] = "loaded";
    else if (log.version < version || isFree) {
      processes[index] = "prepared";
      Object.assign(log, { prepared: at, wasTried: true });
    }
  } else if (process === "committed" && log.prepared !== at) processes[index] = "following";
  else if (process === "committed") {
    assert.ok(
      s.logs.every(({ wasTried }) => wasTried),
      "a part changes before all were tried",
    );
    if (log.owner !== null) {
      s.machines[log.owner]!.outdated.push(index);
      replace(s, log.owner, index, "none");
    }
    processes[index] = "owner";
    Object.assign(log, { version, owner: at, prepared: null, isSpoilt: false });
  }
}

function noteVersions(s: State, machine: Machine): void {
  for (const [index, log] of s.logs.entries()) {
    const isOwnerless = !s.machines.some(({ row }) => row?.owns.includes(index));
    if (machine.outdated.includes(index) && isOwnerless) log.noted = 2;
    if (machine.processes[index] === "owner") log.noted = Math.max(log.noted, machine.version);
  }
  machine.outdated = [];
}

/** `isLate`: the seconds have passed after which a log without a writer counts as silent. */
function round(s: State, at: number, isLate: boolean, isOverdue = false): void {
  const machine = s.machines[at]!;
  const own = rowOf(machine, at);
  machine.row = own;
  machine.mayGiveUp &&= own.owns.length + own.follows.length === 0;
  noteVersions(s, machine);
  const others = s.machines.flatMap(({ row }, other) => (row === null || other === at ? [] : [row]));
  const machines = [own, ...others];
  const parts = place(s.logs.length, machines, new Map(s.logs.map(({ noted }, index) => [index, noted])));
  for (const { index, action } of deploymentSteps({ ...deploymentAmong(own, machines, parts), isOverdue })) {
    if (action === "settle") machine.processes[index] = "settling";
    if (action === "open") machine.processes[index] = "pausing";
    if (action === "abort") replace(s, at, index, "loading");
    if (action === "commit") machine.processes[index] = "committed";
    if (action === "commit") machine.mayGiveUp = false;
  }
  for (const part of parts) {
    const { index, owner, target } = part;
    const log = s.logs[index]!;
    const isSilent = isLate && owner === undefined && log.owner === null && log.prepared === null;
    const near = others.filter((each) => nearness(each, part) > 0);
    const isTargetReady = near.length === 1 && near[0] === target && nearness(target!, part) === 2;
    const timing = { isSilent, isUnderWay: owner === undefined && !isSilent, isCalm: isLate, isTargetReady };
    const action = placementAction(own, [], part, timing);
    if (action === "start") machine.processes[index] = "starting";
    else if (action !== "wait") replace(s, at, index, action === "deploy" ? "loading" : "none");
    // The note of machines-notes.ts.
    s.isToldRemedy ||= owner === undefined && target === undefined && !own.isLeaving;
  }
}

/** A machine tries all parts before it joins, and notes their versions. */
function join(s: State, at: number): void {
  const isRefused = s.logs.some(({ version, isSpoilt }) => version === 1 && isSpoilt);
  Object.assign(s.machines[at]!, { life: isRefused ? "gone" : "running", mayGiveUp: !isRefused });
  s.isToldRemedy ||= isRefused && s.logs.some(({ version }) => version === 2);
  if (!isRefused) for (const log of s.logs) log.noted = log.version;
}

const lives = ({ life }: Machine): boolean => life === "running" || life === "leaving";

/** What the remedies say: remove the cause, and start the new version on any machine. */
function followRemedy(s: State): void {
  s.isToldRemedy = false;
  for (const log of s.logs) log.isSpoilt = false;
  const at = s.machines.findIndex(({ version, life, row }) => version === 2 && life === "gone" && row === null);
  if (at >= 0 && !s.machines.some(({ version, life }) => version === 2 && life === "running")) join(s, at);
}

const fault = (name: string, apply: (s: State) => void): Move<State> => ({
  name,
  isFault: true,
  apply(s) {
    s.wasDisturbed = true;
    apply(s);
  },
});

function* movesOfMachine(machine: Machine, at: number): Generator<Move<State>> {
  const name = `${"abc"[at]} (version ${machine.version})`;
  if (machine.life === "coming") yield { name: `${name} joins`, apply: (s) => join(s, at) };
  if (machine.life === "gone" && machine.row !== null)
    yield { name: `${name} counts as lost`, apply: (s) => void (s.machines[at]!.row = null) };
  if (!lives(machine)) return;
  yield { name: `${name} acts`, apply: (s) => round(s, at, false) };
  yield { name: `${name} acts, some seconds later`, apply: (s) => round(s, at, true) };
  yield fault(`${name} is killed`, (s) => endMachine(s, at, false));
  if (machine.life === "leaving") yield { name: `${name} has stopped`, apply: (s) => endMachine(s, at, true) };
  else yield fault(`${name} gets SIGTERM`, (s) => void (s.machines[at]!.life = "leaving"));
  if (machine.processes.some((process) => process === "pausing" || process === "prepared"))
    yield fault(`the pause is overdue on ${name}`, (s) => round(s, at, false, true));
  for (const [index, process] of machine.processes.entries()) {
    if (process === "none") continue;
    yield { name: `part ${index} goes on on ${name}`, apply: (s) => advance(s, at, index) };
    if (process === "owner" && machine.version === 1)
      yield fault(`part ${index} is lost on ${name}, and not started again`, (s) => replace(s, at, index, "none"));
    if (process !== "starting" && process !== "loading")
      yield fault(`part ${index} is killed on ${name}`, (s) => ended(s, at, index));
  }
}

function isWell({ logs }: State): boolean {
  return logs.every(
    ({ owner, prepared, version }) => owner !== null && prepared === null && version === logs[0]!.version,
  );
}

/** Whether each part has a process, if a machine runs that has the version of its data. */
function runsWhatItCan({ logs, machines }: State): boolean {
  const canRun = ({ version }: Log): boolean =>
    machines.some((machine) => machine.life === "running" && machine.version === version);
  return logs.every((log) => !canRun(log) || (log.owner !== null && log.prepared === null));
}

/** An old and a new machine without an operator. Part 0 has changed, and part 1 refuses. */
export function stuckWorld(faults: number): World<State> {
  const { first, moves } = machinesWorld(1, 1, faults);
  const [old, newer] = first.machines as [Machine, Machine];
  old.processes[0] = "none";
  Object.assign(newer, { life: "running", processes: ["owner", "loading"] });
  Object.assign(first.logs[0]!, { version: 2, noted: 2, owner: 1, wasTried: true });
  Object.assign(first.logs[1]!, { isSpoilt: true, wasTried: true });
  first.wasDisturbed = true;
  return { first, isWell: runsWhatItCan, moves: (state) => moves(state).filter(({ apply }) => apply !== followRemedy) };
}

/** Two parts. The old machines share them and follow each other; the new ones join at any time. */
export function machinesWorld(oldCount: number, newCount: number, faults: number): World<State> {
  const logs = [0, 1].map((index): Log => {
    return { version: 1, noted: 1, owner: index % oldCount, prepared: null, wasTried: false, isSpoilt: false };
  });
  const machines = Array.from({ length: oldCount + newCount }, (_, at): Machine => {
    const isOld = at < oldCount;
    const processes = logs.map(({ owner }): Process => (owner === at ? "owner" : isOld ? "following" : "none"));
    const machine = { version: isOld ? 1 : 2, life: isOld ? "running" : "coming", processes } as Machine;
    return { ...machine, row: isOld ? rowOf(machine, at) : null, outdated: [], mayGiveUp: false };
  });
  return {
    first: { machines, logs, isToldRemedy: false, wasDisturbed: false, faults },
    isWell,
    moves(state) {
      const moves = state.machines.flatMap((machine, at) => [...movesOfMachine(machine, at)]);
      for (const [index, { version, owner, prepared, isSpoilt }] of state.logs.entries())
        if (version === 1 && owner !== null && prepared === null && !isSpoilt)
          moves.push({
            name: `work arrives in part ${index}`,
            isFault: true,
            apply: (s) => void (s.logs[index]!.isSpoilt = true),
          });
      const isDown = state.machines.every(({ life }) => life === "gone");
      if ((state.isToldRemedy || isDown) && !isWell(state))
        moves.push({ name: "the operator follows the remedy", apply: followRemedy });
      return moves;
    },
  };
}
