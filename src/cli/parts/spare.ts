/** `maceken run --spare`: keeps one more child, which has loaded the code and takes the place of the next one that dies. */
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { CommandInput } from "../command/command.ts";
import { PartChild } from "./part-child.ts";

/** After a start, the first requests get the processors. */
const leastPauseMs = 200;
const mostPauseMs = 60_000;

export class Spare {
  readonly #entry: URL;
  readonly #input: CommandInput;
  readonly #onNote: (note: Note) => void;
  #child: PartChild | undefined;
  #isReady = false;
  #pause: NodeJS.Timeout | undefined;
  #pauseMs = leastPauseMs;
  #isClosed = false;

  constructor(entry: URL, input: CommandInput, onNote: (note: Note) => void) {
    this.#entry = entry;
    this.#input = input;
    this.#onNote = onNote;
  }

  /** Starts one soon, unless there is one. Call it when a node has started, so that a failing start is not repeated at once. */
  keep(): void {
    if (this.#isClosed || this.#child !== undefined) return;
    this.#pause ??= setTimeout(() => this.#launch(), this.#pauseMs);
  }

  /** Undefined if none is ready. */
  take(): PartChild | undefined {
    if (!this.#isReady) return undefined;
    const child = this.#child;
    this.#child = undefined;
    this.#isReady = false;
    this.#pauseMs = leastPauseMs;
    return child;
  }

  #launch(): void {
    const child = new PartChild(this.#entry, { do: "wait", input: this.#input }, ({ say }) => {
      if (say !== "waiting") return;
      this.#isReady = true;
      this.#onNote({ level: "info", message: "a spare process is ready", fields: { pid: child.pid } });
    });
    this.#pause = undefined;
    this.#child = child;
    void child.ended.then(({ how, refusal }) => {
      if (this.#child !== child || this.#isClosed) return;
      this.#child = undefined;
      this.#isReady = false;
      this.#pauseMs = Math.min(2 * this.#pauseMs, mostPauseMs);
      const what = refusal === undefined ? how : `did not start: ${refusal.message}`;
      this.#onNote({ level: "warn", ...(refusal && { code: refusal.code }), message: `the spare process ${what}` });
      this.keep();
    });
  }

  /** It has nothing to lose. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#isReady = false;
    clearTimeout(this.#pause);
    this.#child?.stop();
    await this.#child?.ended;
  }
}
