/** What the benchmark needs of a system. Each one serves `POST /warehouses/W/TYPE`, with the arguments as a JSON array. */
import type { WarehouseDump } from "./judge.ts";
import type { Size } from "./population.ts";

export interface System {
  readonly name: string;
  readonly port: number;
  /** The first process serves HTTP. Each may have children. */
  readonly pids: readonly number[];
  /** Set if a spare has replaced the killed process: the processor time that it needed for that. */
  readonly promotionMs?: number | undefined;
  /** Starts on the data that the last run has left, if there was one. */
  start(): Promise<void>;
  load(size: Size): Promise<void>;
  dump(size: Size): Promise<WarehouseDump[]>;
  /** Ends all processes with SIGKILL. */
  kill(): Promise<void>;
  /** Ends the processes that are running, and keeps the data. */
  stop(): Promise<void>;
}
