/** Goal: the commands know unique lists, compound orders, `parts: false` and direct calls. Method: the real command line on small apps. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { Desk } from "../../cli/desk-app.ts";
import { until } from "../../lib/until.ts";

const desk = new Desk();

const clubApp = ({
  unique = false,
  options = "",
} = {}): string => `import { app, direct, list, Service } from "maceken";
class Club extends Service {
  static readonly messages = { add: true, hold: true, ranking: { readOnly: true } };
  constructor(readonly id: string) { super(); }
  add(id: string, name: string, rank: number, ms: number) { direct(Member, this.id, id).set(name, rank, ms); }
  async hold(id: string) {
    direct(Member, this.id, id).move(10);
    try { await this.turn.sleep("1 d"); } finally { direct(Member, this.id, id).move(-9); }
  }
  ranking() { return Member.lists.ranking().page().rows; }
}
const ranked = ({ club, id, rank, since }: Member) => ({ order: [rank, since], row: club + id });
class Member extends Service {
  static readonly messages = { set: { creates: true }, move: true };
  static readonly lists = {
    byName: list(({ name }: Member) => ({ group: [name], row: null }), ${unique ? "{ unique: true }" : "{}"}),
    ranking: list((member: Member) => ranked(member)),
    everywhere: list((member: Member) => ranked(member), { global: true }),
  };
  name = "";
  rank = 0;
  since = new Date(0);
  constructor(readonly club: string, readonly id: string) { super(); }
  set(name: string, rank: number, ms: number) { Object.assign(this, { name, rank, since: new Date(ms) }); }
  move(by: number) { return (this.rank += by); }
}
class Office extends Service {
  static readonly messages = { ranking: { readOnly: true } };
  ranking() { return Member.lists.everywhere().page().rows; }
}
export default app({ version: 1, ${options} })
  .keyed("clubs/:club", Club)
  .keyed("clubs/:club/members/:id", Member)
  .service("office", () => new Office());`;
desk.write("plain.ts", clubApp());
desk.write("unique.ts", clubApp({ unique: true }));
desk.write("whole.ts", clubApp({ options: "parts: false" }));

const add = async (club: string, ...args: unknown[]) => (await desk.post(`/clubs/${club}/add`, args)).body;

for (const sleeps of [false, true])
  test(`a dry run and \`status\` name a list that becomes unique with duplicates, of ${sleeps ? "sleeping" : "awake"} keys`, async () => {
    const data = sleeps ? "asleep" : "awake";
    desk.sleeps = sleeps;
    await desk.up(data, "plain.ts");
    for (const [id, name] of ["ann", "ann", "ann", "ben"].entries()) await add("a", `${id}`, name, 0, 0);
    await add("b", "1", "ben", 0, 0);
    const trial = await desk.run("upgrade", "--dry-run", data, "unique.ts");
    assert.equal(trial.code, exitCode.appFailed, trial.stderr);
    assert.match(trial.stdout, /members\.byName is unique, but has duplicates: 2 keys too many/);
    assert.match(trial.stdout, /clubs\/a\/members\/\d and clubs\/a\/members\/\d are in the group \["ann"\]/);
    await desk.down();

    await desk.up(data, "unique.ts");
    const isReported = async () => /members\.byName.*duplicates/.test((await desk.ask("status", data)).stdout);
    await until("the report", isReported);
    assert.equal((await add("a", "4", "ann", 0, 0)).details.code, "MK_NOT_UNIQUE");
    await add("a", "0", "cy", 0, 0);
    await until("the report of the last duplicate", isReported);
    await add("a", "1", "dee", 0, 0);
    await until("the end of the report", async () => !(await isReported()));
    assert.doesNotMatch(await desk.text("upgrade", "--dry-run", data, "unique.ts"), /duplicates/);
    await desk.down();
  });

test("an app with `parts: false` leaves no directory in parts, and its data are divided only once it drops the option", async () => {
  const started = await desk.run("run", "whole.ts", "--name", "desk", "--data", "never", "--parts", "2");
  assert.match(started.stderr, /MK_APP_INVALID.*parts: false/);
  assert.deepEqual([started.code === 0, existsSync(join(desk.path, "never"))], [false, false]);

  await desk.up("whole", "whole.ts");
  await add("a", "1", "ann", 0, 0);
  await desk.down();
  assert.match((await desk.ask("restore", "whole", "halves", "--parts", "2")).stderr, /MK_PARTS_DIFFER.*parts: false/);
  assert.ok(!existsSync(join(desk.path, "halves")));
  await desk.up("whole", "plain.ts");
  await desk.down();
  await desk.text("restore", "whole", "halves", "--parts", "2");
});

test("compound orders with Dates are listed, and keep their order when sleeping keys are divided", async () => {
  desk.sleeps = true;
  await desk.up("ranks", "plain.ts");
  const clubs = [..."abcdef"];
  for (const [at, club] of clubs.entries()) {
    await add(club, "1", "ann", 2, 1_000 + at);
    await add(club, "2", "ben", 1, 2_000 - at);
  }
  await desk.down();
  await desk.text("restore", "ranks", "divided", "--parts", "2");
  await desk.up("divided", "plain.ts", "--parts", "2");
  const all = [...clubs.toReversed().map((club) => `${club}2`), ...clubs.map((club) => `${club}1`)];
  assert.deepEqual((await desk.post("/office/ranking")).body, all);
  for (const club of clubs)
    assert.deepEqual((await desk.post(`/clubs/${club}/ranking`)).body, [`${club}2`, `${club}1`]);
  for (const data of ["ranks", "divided"]) {
    const first = await desk.json("list", data, "members.everywhere", "--limit", "7");
    const second = await desk.json("list", data, "members.everywhere", "--after", first.next);
    assert.deepEqual(
      [...first.rows, ...second.rows].map(({ params }) => params.join("")),
      all,
    );
    assert.deepEqual(first.rows[0].order, [1, 1_995]);
    assert.match(
      await desk.text("list", data, "members.ranking", "--owner", "a"),
      /clubs\/a\/members\/2 .*\[1, ?2000\]/,
    );
  }
  await desk.down();
});

test("a cancelled call keeps what it has done directly, and its `finally` can call a sleeping key", async () => {
  desk.sleeps = true;
  await desk.up("held", "plain.ts");
  await add("a", "1", "ann", 0, 0);
  const held = desk.post("/clubs/a/hold", ["1"]);
  const listed = async () => (await desk.json("calls", "ls", "held"))[0]?.id;
  await until("the call of a sleeping key", async () => typeof (await listed()) === "string");
  await desk.text("calls", "cancel", "held", await listed());
  assert.equal((await held).body.code, "MK_CANCELLED");
  assert.equal((await desk.post("/clubs/a/members/1/move", [0])).body, 1);
  await desk.down();
});

/** The race needs money that a transfer has brought from one existing account to another. */
const bankApp = (collect: string): string => `import { app, direct, effect, Rejection, Service } from "maceken";
const effects = { notify: effect(async (): Promise<void> => {}) };
export class Bank extends Service<typeof effects> {
  static readonly messages = { open: true, transfer: true, collect: true };
  fees = 0;
  constructor(readonly name: string) { super(); }
  open() { direct(Account, this.name, "giro").open(); direct(Account, this.name, "savings").open(); }
  transfer(from: string, to: string, amount: number) {
    if (from === to) throw new Rejection("the same account");
    direct(Account, this.name, from).add(-amount);
    direct(Account, this.name, to).add(amount);
    this.fees = 1;
  }
  async collect() { if (this.fees === 0) throw new Rejection("no fees"); ${collect} }
}
class Account extends Service {
  static readonly messages = { open: { creates: true, from: "peers" }, add: { from: "peers" } };
  balance = 10;
  constructor(readonly bank: string, readonly number: string) { super(); }
  open() {}
  add(amount: number) { if ((this.balance += amount) < 0) throw new Rejection("too little money"); }
}
export default app({ version: 1 }).keyed("banks/:bank", Bank).keyed("banks/:bank/accounts/:number", Account).outside(effects);`;

test("`check` without a world passes existing keys to a transfer", async () => {
  desk.write("racy.ts", bankApp('await this.turn.outside("notify"); this.fees--;'));
  const found = await desk.run("check", "racy.ts", "--max-seconds", "60");
  assert.equal(found.code, exitCode.violated, found.stdout + found.stderr);
  assert.match(found.stdout, /\.transfer\("(giro|savings)", "(giro|savings)", \d+\)/);
});

desk.write(
  "orders.ts",
  `import { app, direct, Service } from "maceken";
class Shop extends Service {
  static readonly messages = { note: true };
  constructor(readonly id: string) { super(); }
  note(text: string) { direct(Order, this.id, "1").note(text); }
}
class Order extends Service {
  static readonly messages = { wait: { creates: true }, note: true };
  text = "";
  constructor(_shop: string, _id: string) { super(); }
  async wait() { await Promise.all([this.turn.sleep("1 d"), this.turn.event()]); }
  note(text: string) { this.text = text; }
}
export default app({ version: 1 }).keyed("shops/:shop", Shop).keyed("shops/:shop/orders/:id", Order, { needsOwner: false });`,
);

test("the log shows the changes of a callee that wakes in the call, and not its earlier work", async () => {
  desk.sleeps = true;
  await desk.up("orders", "orders.ts");
  desk.post("/shops/a/orders/1/wait", [], "earlier").catch(() => {});
  await until("the order sleeps", async () => /1 asleep/.test((await desk.ask("status", "orders")).stdout));
  await desk.post("/shops/a/note", ["urgent"]);
  const turns = (await desk.text("log", "orders", "--json")).split("\n");
  const turn = turns.find((line) => line.includes("urgent"))!;
  assert.match(turn, /orders.*1\.text: .*wakes|wakes.*orders.*1\.text: /);
  assert.doesNotMatch(turn, /earlier|waits for/);
  await desk.down();
});
