/**
 * Goal: a Rejection that ends work without a caller leaves one warning, and one that reaches a caller leaves none. Method: a keyed service
 * runs each sort of job from a timer and for a caller, and the jobs that do not wait also from `when`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, list, type Messages, ref, Rejection, Service } from "#maceken/index.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import { startSystem } from "maceken/testing";
import { TestWorld } from "../lib/test-world.ts";

class Club extends Service {
  static readonly messages: Messages<Club> = { later: true, afterAnswer: true, run: true, refuse: true, take: true };
  static readonly lists = {
    byName: list(({ name }: Club) => (name === "" ? undefined : { group: [name], row: name }), { unique: true }),
  };
  name = "";

  constructor(_id: string) {
    super();
  }
  later(job: string): void {
    this.turn.schedule(() => this.run(job), "1 s");
  }
  afterAnswer(job: string): void {
    this.turn.when(ref(Club, "b").take(), (outcome) => this.answered(outcome, job));
  }
  async run(job: string): Promise<void> {
    if (job === "at once") this.refuse();
    if (job === "from a callee") await ref(Club, "b").refuse();
    if (job === "from a unique list") return this.take();
    await this.turn.sleep("1 s");
    if (job === "from a unique list after an await") this.take();
    else this.refuse();
  }
  refuse(): void {
    throw new Rejection("declined");
  }
  take(): void {
    this.name = "taken";
  }
  private answered(_outcome: unknown, job: string): void {
    if (job === "at once") this.refuse();
    else this.take();
  }
}

const clubs = app({ version: 1, parts: false }).keyed("clubs/:id", Club);

function notesOf(message: string, job: string): string[] {
  const node = new TestWorld().node("n", clubs);
  const call = (id: string, method: string, ...args: string[]): void => {
    node.test.world.request(node.node, { service: nameOfPath(["clubs", id]), method, args });
    node.test.pass(5_000);
  };
  call("b", "take");
  call("a", message, job);
  return node.node.notes.filter(({ level }) => level !== "info").map((note) => `${note.level} ${note.message}`);
}

for (const job of [
  "at once",
  "after an await",
  "from a callee",
  "from a unique list",
  "from a unique list after an await",
]) {
  test(`a Rejection ${job} is noted only if it reaches no caller`, () => {
    const reason = job.includes("unique") ? "another key already has this value in the list clubs.byName" : "declined";
    const warning = (method: string) => `warn clubs/a.${method} failed, and no caller waits for the answer: ${reason}`;
    assert.deepEqual(notesOf("later", job), [warning("run")]);
    if (job === "at once" || job === "from a unique list")
      assert.deepEqual(notesOf("afterAnswer", job), [warning("answered")]);
    assert.deepEqual(notesOf("run", job), []);
  });
}

test("a test system prints the warning once for a method, however many keys have it", async (t) => {
  const write = t.mock.method(process.stderr, "write", () => true);
  await using system = await startSystem({ clubs });
  for (const id of ["a", "b"]) await system.client("clubs/clubs")(id).later("at once");
  await system.advance("5 s");
  const printed = write.mock.calls.map((call) => String(call.arguments[0]));
  assert.deepEqual(
    printed.filter((line) => line.startsWith("maceken:")),
    ["maceken: clubs: warning: clubs/a.run failed, and no caller waits for the answer: declined\n"],
  );
});
