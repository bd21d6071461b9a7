/** Continuations written as arrows, which ESLint asks for: stored like the method that they call. Method: simulated nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, Service, type Messages, type Outcome } from "#maceken/index.js";
import { codeOf, TestWorld } from "../lib/test-world.ts";

const outside = { echo: ([what]: [what: string]) => what };

class Clerk extends Service<typeof outside> {
  static readonly messages: Messages<Clerk> = { begin: true, beginLater: true };
  readonly seen: unknown[] = [];
  count = 0;

  begin(id: string): void {
    const order = { id, place: { shelf: 3 } };
    this.turn.when(this.turn.outside("echo", id), (outcome) => this.onEcho(outcome, order.id, order.place.shelf, "x"));
    this.turn.schedule(() => this.note(id, "scheduled"), 10);
    this.turn.every((what: string) => this.#note(what, id), 50, "every");
    void this.turn.send(() => this.note(id, "sent"));
  }
  async beginLater(id: string): Promise<void> {
    await this.turn.sleep(1);
    this.turn.schedule(() => this.note(id, "after an await"), 10);
  }
  private onEcho(outcome: Outcome<string>, ...more: unknown[]): void {
    this.seen.push([outcome.ok && outcome.value, ...more]);
  }
  protected note(id: string, what: string): void {
    this.seen.push(`${id} ${what}`);
  }
  #note(what: string, id: string): void {
    if (this.count++ === 0) this.note(id, what);
  }
}

/** The compiler cannot see that this class is a service. */
class Careless extends Clerk {
  static {
    Object.assign(Careless, { messages: { refused: true } });
  }
  refused(which: number): void {
    const all = [
      () => this.turn.schedule(() => this.note(String(this.count), "state"), 1),
      () => this.turn.schedule(() => void this.note(String(which), "b"), 1),
      () => this.turn.schedule(() => this.seen.push(1) as never, 1),
      () =>
        this.turn.when(this.turn.outside("echo", ""), () => {
          this.note("a", "b");
        }),
      () => this.turn.schedule((a: string, b: string) => this.note(b, a), 1, "a", "b"),
    ];
    all[which]!();
  }
}

test("an arrow that only calls a method of the service is stored, over a restart too", () => {
  const world = new TestWorld();
  const node = world.node(
    "a",
    app({ version: 1 })
      .service("clerk", () => new Clerk())
      .outside(outside),
  );
  node.call("clerk.begin", ["17"]);
  node.call("clerk.beginLater", ["18"]);
  node.restart();
  world.pass(1_000);
  assert.deepEqual(
    new Set(node.service<Clerk>("clerk").seen.map((each) => JSON.stringify(each))),
    new Set(
      [[null, "17", 3, "x"], "17 scheduled", "17 every", "17 sent", "18 after an await"].map((each) =>
        JSON.stringify(each),
      ),
    ),
  );
});

class Forms extends Service<typeof outside> {
  static readonly messages: Messages<Forms> = { plain: true, waiting: true };
  readonly seen: unknown[][] = [];
  readonly shelf = 7;

  // biome-ignore format: one form a line
  plain(id: string): void {
    const { turn } = this;
    const order = { id, lines: [4], note: undefined as { text: string } | undefined };
    this.turn.schedule(() => { this.note("braces", id); }, 1);
    this.turn.schedule(() => { return this.note("return", id); }, 1);
    this.turn.schedule(() => void this.later("void", id), 1);
    this.turn.schedule(() => { void this.later("void in braces", id); }, 1);
    this.turn.schedule(async () => this.later("async", id), 1);
    this.turn.schedule(async () => { await this.later("await", id); }, 1);
    this.turn.schedule(async () => { return await this.later("return await", id); }, 1);
    this.turn.schedule(this.note.bind(this), 1, "bind", id);
    this.turn.schedule(this.note.bind(this, "bound", this.shelf), 1);
    this.turn.schedule(function (this: Forms) { this.note("function", id); }, 1);
    this.turn.schedule(function (this: Forms) { this.note("bound function", id); }.bind(this), 1);
    this.turn.schedule((...all: string[]) => { this.note(...all, id); }, 1, "rest");
    this.turn.schedule(id === "" ? () => { this.note("never"); } : () => { this.note("condition", id); }, 1);
    this.turn.schedule(() => { this.delete("a name of Map's", id); }, 1);
    turn.schedule(() => { this.note("alias", id); }, 1);
    this.turn.schedule(() => {
      // Lines and comments do not matter.
      this.note("values", -1, `a
${id}`, { id, ...{ n: order.lines[0]! + 1 } }, [order.note?.text ?? "none"]);
    }, 1);
    // biome-ignore lint/suspicious/useIterableCallbackReturn: this `every` is not that of arrays
    this.turn.every(() => { this.note("every", id); }, 900);
    void this.turn.send(() => { this.note("send", id); });
    this.turn.when(this.turn.send(this.note, "asked"), (outcome) => { this.heard(outcome, "when"); });
  }
  // biome-ignore format: one form a line
  async waiting(id: string): Promise<void> {
    let count = 1;
    await this.turn.sleep(1);
    count++;
    this.turn.schedule(() => { this.note("braces", id, { count }); }, 1);
    this.turn.schedule(async (what: string) => { await this.later(what, id, count); }, 1, "await");
    this.turn.schedule(async () => { await this.later("awaited delay", id); }, await Promise.resolve(1));
    await this.turn.send(async () => this.later("send", id));
  }
  private note(...what: unknown[]): void {
    this.seen.push(what);
  }
  private delete(...what: unknown[]): void {
    this.note(...what);
  }
  private heard({ ok }: Outcome<void>, what: string): void {
    this.note(what, ok);
  }
  private async later(...what: unknown[]): Promise<void> {
    await this.turn.sleep(1);
    this.note(...what);
  }
}

const withId =
  "braces,return,void,void in braces,async,await,return await,bind,function,bound function,rest,condition,a name of Map's,alias,every,send";
const expected = {
  plain: [
    ...withId.split(",").map((form) => [form, "17"]),
    ["bound", 7],
    ["values", -1, "a\n17", { id: "17", n: 5 }, ["none"]],
    ["asked"],
    ["when", true],
  ],
  waiting: [
    ["braces", "17", { count: 2 }],
    ["await", "17", 2],
    ["awaited delay", "17"],
    ["send", "17"],
  ],
};

for (const [handler, seen] of Object.entries(expected))
  test(`every way to write one call of a method is stored, in a ${handler} handler`, () => {
    const world = new TestWorld();
    const node = world.node(
      "a",
      app({ version: 1 })
        .service("forms", () => new Forms())
        .outside(outside),
    );
    node.call(`forms.${handler}`, ["17"]);
    node.restart();
    world.pass(1_000);
    const sorted = (all: unknown[]): string[] => all.map((each) => JSON.stringify(each)).sort();
    assert.deepEqual(sorted(node.service<Forms>("forms").seen), sorted(seen));
  });

test("an arrow that does more, or reads state that may have changed by then, is refused", () => {
  const node = new TestWorld().node(
    "a",
    app({ version: 1 })
      .service("clerk", () => new Careless())
      .outside(outside),
  );
  for (const which of [0, 1, 2, 3, 4]) {
    const outcome = node.call("clerk.refused", [which]);
    assert.equal(codeOf(outcome), "MK_CONTINUATION_ANONYMOUS", String(which));
  }
});

test("methods called `turn.schedule` of other classes get the arrow as it is", () => {
  const turn = { schedule: (move: () => number, _: number) => move() };
  const game = { turn, step: (by: number) => by + 1, play: () => 0 };
  game.play = function (this: typeof game) {
    const by = 4;
    return this.turn.schedule(() => this.step(by), 1);
  };
  assert.equal(game.play(), 5);
});
