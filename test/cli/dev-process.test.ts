/**
 * Goal: a node of `maceken dev` never has two processes, and in the end the one that runs has read the last save, whatever happens in whatever order. Method:
 * every sequence of up to five events, with processes that exist only here. Real ones are in dev.long.test.ts.
 */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { DevProcess } from "#maceken/cli/run/dev-process.js";

const most = 5;
const longestPauseMs = 10_000;

/** Its processes, the last of which may be alive. */
class Node {
  readonly #processes: { readonly events: any; readonly save: number; isAsked: boolean }[] = [];
  #isAlive = false;
  #isReady = false;
  #saves = 0;
  #closing: { isOver: boolean } | undefined;
  readonly #dev = new DevProcess("none.ts", [], { line() {}, settled() {} }, (events) => {
    assert.ok(!this.#isAlive, "a second process");
    assert.ok(this.#closing === undefined, "a process after the end");
    const process = { events, save: this.#saves, isAsked: false };
    this.#processes.push(process);
    this.#isAlive = true;
    this.#isReady = false;
    const end = (): void => void (process.isAsked = true);
    return { stop: end, kill: end };
  });

  constructor() {
    this.#dev.start();
  }

  get #last() {
    return this.#processes.at(-1)!;
  }

  #ended(code: number | null, signal: NodeJS.Signals | null): void {
    this.#isAlive = false;
    this.#last.events.onEnd({ code: code ?? 137, signal, how: "" });
  }

  /** What can happen now. */
  events(): Record<string, () => void> {
    return {
      ...(this.#closing !== undefined
        ? {}
        : {
            save: () => {
              this.#saves++;
              this.#dev.changed();
            },
            "Ctrl-C": () => {
              const closing: { isOver: boolean } = (this.#closing = { isOver: false });
              void this.#dev.close().then(() => (closing.isOver = true));
            },
          }),
      ...(this.#isAlive
        ? {
            ...(this.#isReady
              ? {}
              : {
                  ready: () => {
                    this.#isReady = true;
                    this.#last.events.onMessage({ calls: [], initialisers: {} });
                  },
                }),
            "ends cleanly": () => this.#ended(0, null),
            fails: () => this.#ended(1, null),
            "is killed": () => this.#ended(null, "SIGKILL"),
          }
        : { "time passes": () => mock.timers.tick(longestPauseMs) }),
    };
  }

  async check(): Promise<void> {
    while (this.#isAlive && this.#last.isAsked) this.#ended(0, null);
    mock.timers.tick(longestPauseMs);
    if (this.#closing !== undefined) {
      await Promise.resolve();
      assert.ok(!this.#isAlive && this.#closing.isOver, "ended for good");
      return;
    }
    assert.equal(this.#last.save, this.#saves, "the last process has read the last save");
    assert.equal(this.#dev.isSettled, !this.#isAlive || this.#isReady);
    void this.#dev.close();
  }
}

test("saves, crashes, signals and Ctrl-C in every order", async () => {
  mock.timers.enable({ apis: ["setTimeout"] });
  let sequences = 0;
  const next: string[][] = [[]];
  for (let names = next.pop(); names !== undefined; names = next.pop()) {
    const node = new Node();
    try {
      for (const name of names) node.events()[name]!();
      if (names.length < most) for (const name of Object.keys(node.events())) next.push([...names, name]);
      await node.check();
    } catch (error) {
      throw new Error(`${names.join(", ")}: ${(error as Error).message}`, { cause: error });
    }
    sequences++;
  }
  mock.timers.reset();
  assert.ok(sequences > 1_000, String(sequences));
});
