/**
 * The warm spare of `maceken run --spare`: one more child, which has loaded the code and replaces the next child that
 * dies.
 */
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { Supervisor } from "../process/supervisor.ts";
import type { Launch } from "./launch.ts";
import { PartChild, type PartChildEnd } from "./part-child.ts";

/** The spare starts with a delay, so that the node's first requests get the processors. */
const minDelayMs = 200;
const maxBackoffMs = 60_000;

export class Spare {
  readonly #supervisor: Supervisor<PartChild, PartChildEnd>;
  #isReady = false;
  #isClosed = false;

  constructor(launch: Launch, onNote: (note: Note) => void) {
    const { file, json, options } = launch;
    const onMessage = ({ say }: { readonly say: string }): void => {
      if (say !== "waiting" || this.#isClosed) return;
      this.#isReady = true;
      onNote({ level: "info", message: "a spare process is ready", fields: { pid: this.#supervisor.process!.pid } });
    };
    this.#supervisor = new Supervisor({
      minBackoffMs: 2 * minDelayMs,
      maxBackoffMs,
      launch: (onEnd) => new PartChild(launch, { do: "wait", file, json, options }, { onMessage, onEnd }),
      delayAfter: (_, { how, refusal }, backoffMs) => {
        this.#isReady = false;
        const what = refusal === undefined ? how : `did not start: ${refusal.message}`;
        onNote({ level: "warn", ...(refusal && { code: refusal.code }), message: `the spare process ${what}` });
        return backoffMs;
      },
    });
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /**
   * Starts a spare soon, unless there is one. Call this when a node has started, so that a failing start is not
   * repeated at once.
   */
  keep(): void {
    if (!this.#isClosed && !this.#supervisor.isWanted) this.#supervisor.start(minDelayMs);
  }

  /** Returns the spare, or undefined if none is ready. */
  take(): PartChild | undefined {
    if (!this.#isReady) return undefined;
    this.#isReady = false;
    this.#supervisor.resetBackoff();
    return this.#supervisor.detach();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#isReady = false;
    this.#supervisor.release();
    const child = this.#supervisor.process;
    child?.stop();
    await child?.ended;
  }
}
