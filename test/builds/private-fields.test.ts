/**
 * Goal: it does not matter for which target a program was compiled. Private fields, which compilers keep in WeakMaps and
 * WeakSets for older targets, are durable, undone, and there after a restart; so are fields that they turn into
 * assignments. Method: two releases of one service are built with each compiler and run one after the other on the same
 * data, with a turn that fails and crashes between.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { builds, type Build } from "../lib/builds.ts";
import { TestWorld } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";

const program = (release: 1 | 2): string => `
  import { app, Rejection, Service, volatile, type Messages } from "maceken";

  export class Entry {
    #seen = 1;
    note = "none";
    ${release === 2 ? "#weight = 7; tags = new Set<string>(['new']);" : ""}
    constructor(readonly by: number) {}
    #twice(): number { return this.#seen * 2; }
    look(): number { this.#seen++; return this.#twice(); }
    get size(): number { return this.by * this.#seen; }
    ${release === 2 ? "get more(): string { return this.#weight + [...this.tags].join(); }" : ""}
  }

  class Base extends Service {
    #calls = 0;
    protected called(): number { return ++this.#calls; }
  }

  export class Counter extends Base {
    static readonly messages: Messages<Counter> = { add: true, fail: true, state: true };
    static #name = "counter";
    ${release === 2 ? "limit = 1000; #first = 3;" : ""}
    #value = 0;
    #entries: Entry[] = [];
    #last?: Entry;
    #index = volatile(() => new Map(this.#entries.map((entry) => [entry.by, entry])));
    step = 1;
    get #sum(): number { return this.#value + this.step; }
    set #sum(value: number) { this.#value = value; }
    #grow(by: number): void { this.#value += by; this.#value++; }
    static #title(): string { return Counter.#name; }
    add(by: number): number {
      this.called();
      this.#grow(by);
      this.#last = new Entry(by);
      this.#entries.push(this.#last);
      this.#index.set(by, this.#last);
      this.step++;
      return this.#value;
    }
    fail(): void {
      this.called();
      this.#sum = 500;
      this.#last!.look();
      this.#entries = [];
      this.#last = undefined;
      throw new Rejection("no");
    }
    state(): unknown {
      return [
        this.called(), this.#sum, this.step, this.#last?.look(), this.#index.size, this.#index.get(5) === this.#entries[0],
        this.#entries.map((entry) => [entry.size, entry instanceof Entry, entry.note${release === 2 ? ", entry.more" : ""}]),
        Counter.#title(), #value in this${release === 2 ? ", this.limit, this.#first" : ""},
      ];
    }
  }
  export default app({ version: ${release} }).service("counter", () => new Counter());
`;

/** Both releases, with a crash after each. Returns what was seen. */
function runAndRestart(first: Build, second: Build, last: 1 | 2 = 2): unknown[] {
  const node = new TestWorld().node("n", programVersion(first.compile(program(1))));
  const seen: unknown[] = [node.value("counter.add", 5), node.value("counter.add", 6)];
  seen.push(node.call("counter.fail").ok, node.value("counter.state"));
  node.restart();
  seen.push(node.value("counter.state"), node.value("counter.add", 1), node.call("counter.fail").ok);
  node.restart({ app: programVersion(second.compile(program(last))) });
  seen.push(node.value("counter.state"), node.value("counter.add", 1));
  node.restart();
  seen.push(node.value("counter.state"));
  return seen;
}

/** What a program shows whose compiler keeps private fields. */
const native = builds[0]!;
const expected = runAndRestart(native, native);

test("what the other builds are compared with is right", () => {
  const entry = (size: number): unknown[] => [size, true, "none", "7new"];
  assert.deepEqual(expected, [
    6,
    13,
    false,
    [3, 16, 3, 4, 2, true, [5, 12].map((size) => [size, true, "none"]), "counter", true],
    [4, 16, 3, 6, 2, true, [5, 18].map((size) => [size, true, "none"]), "counter", true],
    15,
    false,
    [6, 19, 4, 4, 3, true, [5, 18, 2].map(entry), "counter", true, 1000, 3],
    17,
    [8, 22, 5, 4, 3, true, [5, 18, 2, 2].map(entry), "counter", true, 1000, 3],
  ]);
});

describe("state outlives crashes and releases in a program built with", () => {
  for (const build of builds)
    test(build.name, () => {
      if (build.isMinified) assert.deepEqual(runAndRestart(build, build, 1), runAndRestart(native, native, 1));
      else assert.deepEqual(runAndRestart(build, build), expected);
    });
});

describe("a program goes on when its compiler keeps private fields from now on, or no longer, with", () => {
  for (const build of builds.filter(({ isMinified }) => !isMinified))
    test(build.name, () => {
      assert.deepEqual(runAndRestart(build, native), expected);
      assert.deepEqual(runAndRestart(native, build), expected);
    });
});
