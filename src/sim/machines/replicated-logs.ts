/**
 * The port for logs that are kept in a database instead of on a machine's disk. With such a log, a node can go on on
 * another machine while its former process still runs. The implementation is in the tests: the code of production on a
 * simulated database.
 */
import type { FoundLog } from "../../driver/node-log.ts";
import type { Ownership } from "../../driver/ports.ts";
import type { TimeOfStep } from "../../kernel/contract/kernel-input.ts";
import type { KernelEffect } from "../../kernel/contract/kernel-effect.ts";
import type { Kernel } from "../../kernel/kernel.ts";
import type { Disk } from "../../log/disk/disk.ts";
import type { KnownSegments } from "../../log/format/scan.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { TapListener } from "./kernel-tap.ts";
import type { SimulatedMachine } from "./simulated-machine.ts";
import type { SimulatedProcess } from "./simulated-process.ts";
import type { Timeline } from "../time/timeline.ts";

/** What these logs need of the simulated world. */
export interface LoggedWorld {
  readonly timeline: Timeline;
  readonly machines: ReadonlyMap<string, SimulatedMachine>;
  violated(property: string, what: string): void;
}

export interface ReplicatedLogs {
  /** The world begins. Faults of these logs may happen during the first `faultyMs`. */
  begin(world: LoggedWorld, faultyMs: number): void;
  /** There are no faults from now on. */
  heal(): void;
  /** The version of a node's app with which its next process starts. */
  deployed(node: string, app: AppDefinition): AppDefinition;
  open(process: SimulatedProcess): ReplicatedLog;
}

/** A process that loads the node while another one has it. */
export interface LoadingProcess {
  readonly kernel: Kernel;
  /** Another kernel with the same options. */
  makeCopy(): Kernel;
  atStart(): TimeOfStep;
  openLog(known?: KnownSegments): FoundLog;
}

export interface FollowedNode {
  readonly found: FoundLog;
  readonly effects: KernelEffect[];
}

export interface ReplicatedLog extends Ownership {
  readonly disk: Disk;
  /** False once another process has taken over, even if this process does not know that yet. */
  readonly isOwned: boolean;
  /** Calls back when the process must end because it does not own the log any more. */
  whenLost(callback: (error: unknown) => void): void;
  /**
   * Resolves when the log belongs to the process: with the node, if that was loaded while another process had it. May call `load` several times, each
   * time for a new kernel. Rejects with what ends a process of production.
   */
  own(load: () => LoadingProcess): Promise<FollowedNode | undefined>;
  /** The process has stopped cleanly, and its log is closed. */
  release(): Promise<void>;
}

const startCodes: ReadonlySet<string> = new Set([
  "MK_LOG_TAKEN_OVER",
  "MK_DIRECTORY_LOCKED",
  "MK_DATABASE_UNAVAILABLE",
  "MK_LOG_ONE_COPY",
  "MK_VERSION_LOWER",
]);

/**
 * Whether an error with this code is a legitimate end of a process with such a log. A running process may only lose the
 * log to another one. A starting process may also fail to get it.
 */
export function endsForLog(code: string, hasStarted: boolean): boolean {
  return hasStarted ? code === "MK_LOG_TAKEN_OVER" : startCodes.has(code);
}

/**
 * Reports what one of several processes of a node does, from its recovery until another process recovers the node. What a
 * former owner does after that has no effect, because its turns do not become durable.
 */
export function listenToLatest(
  takesOver: (lastTurn: number) => void,
  isLatest: () => boolean,
  listener: TapListener,
): TapListener {
  return {
    recovered(lastTurn) {
      takesOver(lastTurn);
      if (isLatest()) listener.recovered(lastTurn);
    },
    started(kernel) {
      if (isLatest()) listener.started(kernel);
    },
    begins(input, consumed, clock) {
      if (isLatest()) listener.begins(input, consumed, clock);
    },
    callEnded: (handler, error) => listener.callEnded?.(handler, error),
    misbehaved: (where, error) => listener.misbehaved?.(where, error),
    calledDirectly(handler) {
      if (isLatest()) listener.calledDirectly?.(handler);
    },
    ran(turn) {
      if (isLatest()) listener.ran(turn);
    },
    acknowledged(peer, number) {
      if (isLatest()) listener.acknowledged(peer, number);
    },
    failed(input, error) {
      if (isLatest()) listener.failed(input, error);
    },
    postponed(turn, why) {
      if (isLatest()) listener.postponed(turn, why);
    },
    settled() {
      if (isLatest()) listener.settled();
    },
  };
}
