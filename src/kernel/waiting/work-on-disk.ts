/**
 * The timers, or the queued effects, of all sleeping keys. They become inputs only when their keys have woken, so until then they have
 * no lane in which to wait. This waits for a condition in their place, and the work of awake keys goes on meanwhile.
 */
import { MaceKenError } from "../../base/error.ts";
import type { AnswersNeed, DueKeyNeed, Need } from "../../turn/contract/turn-result.ts";
import type { Note } from "../contract/kernel-effect.ts";
import type { ConditionKind, InputSource } from "./conditions.ts";
import type { Lane } from "./lanes.ts";

/** While the same error of the disk lasts, it is reported at this interval. */
const noteIntervalMs = 60_000;

export type NeedWaiter = Lane | WorkOnDisk;

/** What the queues need of turn-runner.ts. */
export interface NeedPorts {
  wakeFor(need: DueKeyNeed, work: WorkOnDisk): boolean;
  wait(waiter: NeedWaiter, need: Need | AnswersNeed): void;
}

interface WorkOnDiskPorts {
  readonly turns: NeedPorts;
  now(): number;
  note(note: Note): void;
  /** Called when the work may be tried again. */
  resumed(): void;
}

export class WorkOnDisk implements InputSource {
  waitsFor: ConditionKind | undefined;
  readonly #ports: WorkOnDiskPorts;
  readonly #consequence: string;
  #lastNote: { readonly message: string; readonly at: number } | undefined;

  /** `consequence` tells the operator what a failed read means. */
  constructor(consequence: string, ports: WorkOnDiskPorts) {
    this.#consequence = consequence;
    this.#ports = ports;
  }

  /** A sweep that is behind keeps keys from waking, but their entries can still be read. */
  get isReadable(): boolean {
    return this.waitsFor === undefined || this.waitsFor === "sweep";
  }

  resume(): void {
    this.waitsFor = undefined;
    this.#ports.resumed();
  }

  /** Reads entries between two turns. Returns undefined if the work has to wait for the disk. */
  read<T>(read: () => T): T | undefined {
    if (!this.isReadable) return undefined;
    try {
      return read();
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      this.report(error);
      this.#ports.turns.wait(this, { kind: "disk", topic: "", error });
      return undefined;
    }
  }

  report({ code, message, remedy }: MaceKenError): void {
    const now = this.#ports.now();
    if (message === this.#lastNote?.message && now < this.#lastNote.at + noteIntervalMs) return;
    this.#lastNote = { message, at: now };
    this.#ports.note({ level: "error", code, message: `${this.#consequence}: ${message}`, fields: { remedy } });
  }
}
