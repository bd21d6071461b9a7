/** Continuations written as arrows, which ESLint asks for: stored like the method that they call. Method: simulated nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, Service, type Messages, type Outcome } from "#maceken/index.js";
import { codeOf, TestWorld } from "../lib/test-world.ts";

const outside = { echo: ([what]: [what: string]) => what };

class Clerk extends Service<typeof outside> {
  static readonly messages: Messages<Clerk> = { begin: true, beginLater: true, refused: true };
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
  refused(which: number): void {
    const all = [
      () => this.turn.schedule(() => this.note(String(this.count), "state"), 1),
      () => this.turn.schedule(() => void this.note("a", "b"), 1),
      () => this.turn.schedule(() => this.seen.push(1) as never, 1),
      () => this.turn.schedule((a: string, b: string) => this.note(b, a), 1, "a", "b"),
    ];
    all[which]!();
  }
  private onEcho(outcome: Outcome<string>, ...more: unknown[]): void {
    this.seen.push([outcome.ok && outcome.value, ...more]);
  }
  private note(id: string, what: string): void {
    this.seen.push(`${id} ${what}`);
  }
  #note(what: string, id: string): void {
    if (this.count++ === 0) this.note(id, what);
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

test("an arrow that does more, or reads state that may have changed by then, is refused", () => {
  const node = new TestWorld().node(
    "a",
    app({ version: 1 })
      .service("clerk", () => new Clerk())
      .outside(outside),
  );
  for (const which of [0, 1, 2, 3]) {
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
