/** Opens a turn log in one step. A node examines it first, and begins to write only when its state is loaded. */
import type { Disk } from "#maceken/log/disk/disk.js";
import type { TurnLog } from "#maceken/log/writing/turn-log.js";
import { examineTurnLog, type ExaminedLog, type OpenLogOptions } from "#maceken/log/reading/recover.js";

export interface OpenedLog extends Omit<ExaminedLog, "begin"> {
  readonly log: TurnLog;
}

export function openTurnLog(disk: Disk, options: OpenLogOptions): OpenedLog {
  const { begin, ...found } = examineTurnLog(disk, options);
  return { ...found, log: begin() };
}
