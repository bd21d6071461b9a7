/**
 * The log of one simulated process, found as a start in production does (src/node/running/storage.ts): the process owns it at once, or is a standby until it
 * can take over.
 */
import { findLogId, withSession } from "#maceken/database/claim.js";
import { FollowedLog } from "#maceken/database/followed-log.js";
import { parseLogUrl } from "#maceken/database/log-url.js";
import { OwnedLog } from "#maceken/database/owned-log.js";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import type { Disk } from "#maceken/log/disk/disk.js";
import { StartAgain } from "#maceken/node/handover/new-process.js";
import { Standby } from "#maceken/node/handover/new-database-standby.js";
import type { FollowedNode, LoadingProcess, ReplicatedLog } from "./replicated-machine.ts";
import { dataPath } from "#maceken/sim/machines/simulated-process.js";
import type { ProcessPorts } from "./process-ports.ts";

export interface StartOptions {
  /** How long the process is a standby; Infinity: for ever. */
  readonly waitMs: number;
  /** Whether it asks an owner with another version of the app to stop. */
  readonly takesOver: boolean;
}

export interface LogEvents {
  onNote(note: Note): void;
  /** Before the node is loaded from the log. */
  opens(): void;
  owned(): void;
  /** The process answers a request. */
  answers(): void;
  /** Another process, with another version of the app, asks for the log. */
  asked(): void;
}

export class LogOfProcess implements ReplicatedLog {
  /** Undefined until the process has found the log. */
  standby: Standby | undefined;
  #log!: OwnedLog;
  readonly #process: ProcessPorts;
  readonly #options: StartOptions;
  readonly #events: LogEvents;

  constructor(process: ProcessPorts, options: StartOptions, events: LogEvents) {
    this.#process = process;
    this.#options = options;
    this.#events = events;
    process.ports.disk.makeDirectory(dataPath);
  }

  async own(load: () => LoadingProcess): Promise<FollowedNode | undefined> {
    for (let again: StartAgain["options"] = {}; ;) {
      try {
        const standby = await this.#find(again);
        const loaded = (await standby.begin(() => {})) ? await this.#take(standby, load()) : undefined;
        this.#events.owned();
        return loaded;
      } catch (error) {
        await this.standby?.close();
        await this.#log?.release();
        if (!(error instanceof StartAgain)) throw error;
        again = error.options;
      }
    }
  }

  async #find({ hasSeenOwner }: StartAgain["options"]): Promise<Standby> {
    const { ports, process } = this.#process;
    const { waitMs, takesOver } = this.#options;
    const url = parseLogUrl("postgres://one,two/app", ports);
    const untilMs = ports.nowMs() + (waitMs < Infinity ? waitMs : 0);
    const id = await withSession(url, untilMs, (session) => findLogId(session, url, process.name));
    const found = { url, node: process.name, id, untilMs, directory: dataPath };
    const log = (this.#log = new OwnedLog(found, this.#events.onNote));
    log.listeners.asked = () => this.#events.asked();
    return (this.standby = new Standby({
      found,
      followed: new FollowedLog(found),
      log,
      waitMs,
      asks: takesOver,
      reads: true,
      maxTurnMs: 0,
      signal: undefined,
      hasSeenOwner,
      startControl: async () => ({ close() {} }),
      collectGarbage() {},
    }));
  }

  #take(standby: Standby, process: LoadingProcess): Promise<FollowedNode> {
    const { opens, onNote } = this.#events;
    const openLog: LoadingProcess["openLog"] = (known) => {
      opens();
      return process.openLog(known);
    };
    return standby.take({ ...process, openLog, listen: async () => {}, onNote });
  }

  /** Before the log is owned, the files are a copy. */
  get disk(): Disk {
    return this.#log.isOwned ? this.#log.disk : this.#process.ports.disk;
  }

  get isOwned(): boolean {
    return this.#process.isOwner;
  }

  get unavailableReason(): string | undefined {
    return this.#log.unavailableReason;
  }

  get isOurs(): boolean {
    const { isOurs } = this.#log;
    if (isOurs) this.#events.answers();
    return isOurs;
  }

  whenOurs(action: () => void): void {
    this.#log.whenOurs(() => {
      this.#events.answers();
      action();
    });
  }

  whenLost(callback: (error: unknown) => void): void {
    this.#log.whenLost(callback);
  }

  release(): Promise<void> {
    return this.#log.release();
  }
}
