/**
 * Goal: the patterns that replace the features of queues and workflow servers do what their pages say, also over crashes. Method: the code
 * of the pages runs in systems with virtual time. workers.long.test.ts runs the pool of workers with real processes.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { app, Rejection, type Duration } from "maceken";
import { startSystem } from "maceken/testing";
import { writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { type Anything, appOf, folder, moduleOf } from "./recipe-modules.ts";

/** A node "a" with a kind for each of these classes. */
async function startKinds(classes: Record<string, unknown>): Promise<Anything> {
  let a: Anything = app({ version: 1, failure: "hold" });
  for (const [kind, Class] of Object.entries(classes)) a = a.keyed(`${kind}/:id`, Class);
  return await startSystem({ a });
}

/** Crashes the node "a", and lets time pass. */
async function crashAndAdvance(system: Anything, time: Duration): Promise<void> {
  system.crash("a");
  await system.advance(time);
}

let edits = 0;

/** A module of a recipe with the edits that a reader makes, each as the old and the new text. */
async function edited(page: string, file: string, ...changes: [string, string][]): Promise<Anything> {
  let { text } = modules(readDocument(`docs/recipes/${page}.md`)).get(`${file}.ts`)!;
  for (const [before, after] of changes) {
    assert.ok(text.includes(before), before);
    text = text.replace(before, after);
  }
  const path = join(page, `${file}-${++edits}`);
  writeFiles(folder, { [`${path}.ts`]: text });
  return await moduleOf(path);
}

/** A node "a" with the classes of the patterns for queues. */
async function startQueuePatterns(): Promise<Anything> {
  const { Draft } = await moduleOf("from-a-queue/draft");
  const { Run } = await moduleOf("from-a-queue/run");
  const { Queue } = await moduleOf("from-a-queue/queue");
  const { Report } = await moduleOf("from-a-queue/report");
  const a = (app({ version: 1, failure: "hold" }) as Anything)
    .keyed("drafts/:id", Draft)
    .keyed("runs/:id", Run)
    .service("queue", () => new Queue())
    .service("report", () => new Report());
  return await startSystem({ a });
}

test("a burst of edits is published once, five seconds after its last edit", async () => {
  await using system = await startQueuePatterns();
  const published = (): string[] => system.read("a/drafts")("1").published;
  for (const text of ["a", "ab", "abc"]) {
    await system.client("a/drafts")("1").edit(text);
    system.crash("a");
    await system.advance("4 s");
    assert.deepEqual(published(), []);
  }
  await system.advance("1 s");
  assert.deepEqual(published(), ["abc"]);
  await system.client("a/drafts")("1").edit("later");
  await system.advance("1 h");
  assert.deepEqual(published(), ["abc", "later"]);
});

test("two runs are under way at once, urgent ones go first, and each is deleted 30 days after its end", async () => {
  await using system = await startQueuePatterns();
  const ids = ["1", "2", "3", "4", "urgent"];
  const existing = (): string[] => ids.filter((id) => system.read("a/runs")(id) !== undefined);
  for (const id of ids) await system.client("a/queue").add(id, id === "urgent");
  for (const [time, expected] of [
    ["59 min", ["1", "2"]],
    ["1 h", ["1", "2", "3", "urgent"]],
    ["22 h", ids],
    ["29 d", ids],
    ["1 h", ids],
    ["1 h", ["3", "4", "urgent"]],
    ["2 h", []],
  ]) {
    system.crash("a");
    await system.advance(time);
    assert.deepEqual(existing(), expected);
  }
  assert.equal(system.read("a/queue").running, 0);
});

test("a run starts once, and callers attach to it before and after its end", async () => {
  await using system = await startQueuePatterns();
  const run = system.client("a/runs")("1");
  await assert.rejects(run.result(), { code: "MK_NO_SUCH_KEY" });
  await run.start();
  const early = [run.result(), run.result()];
  await crashAndAdvance(system, "30 min");
  await run.start();
  assert.equal(await run.show(), "running");
  await crashAndAdvance(system, "31 min");
  assert.deepEqual(await Promise.all(early), ["the result", "the result"]);
  await run.start();
  await crashAndAdvance(system, "29 d");
  assert.deepEqual([await run.show(), await run.result()], ["done", "the result"]);
});

/** The class `Run` with a last step that throws this expression. */
async function runThatThrows(error: string): Promise<unknown> {
  return (await edited("from-a-queue", "run", ["// your steps", `throw ${error};`])).Run;
}

test("a refused run keeps its error for later callers, and is deleted too", async () => {
  await using system = await startKinds({ runs: await runThatThrows('new Rejection("no", { code: "NO" })') });
  const run = system.client("a/runs")("1");
  await run.start();
  await system.advance("2 h");
  await crashAndAdvance(system, "1 d");
  assert.equal(await run.show(), "failed");
  await assert.rejects(run.result(), { code: "NO" });
  await system.advance("30 d");
  assert.equal(system.read("a/runs")("1"), undefined);
});

test("a caller that attaches to a cancelled run gets the error, and is not held", async () => {
  const cancel: [string, string] = ["  show() {", "  show() {\n    this.turn.cancel(this.job!);"];
  const { Run } = await edited("from-a-queue", "run", cancel, ["{ readOnly: true }", "true"]);
  await using system = await startKinds({ runs: Run });
  const run = system.client("a/runs")("1");
  await run.start();
  await run.show();
  await assert.rejects(run.result(), /MK_CANCELLED/);
  assert.deepEqual(system.deadLetters("a"), []);
});

test("a run that is held for a bug is still running, and is not deleted", async () => {
  await using system = await startKinds({ runs: await runThatThrows('new TypeError("a bug")') });
  const run = system.client("a/runs")("1");
  await run.start();
  await system.advance("40 d");
  assert.equal(await run.show(), "running");
  assert.equal(system.deadLetters("a").length, 1);
});

/** The times for which the finished reports were due, as day and time. */
const dueTimes = ({ reported }: Anything): string[] =>
  reported.map((at: number) => new Date(at).toISOString().slice(8, 16));

test("a paused schedule stays paused through a crash, can be run by hand, and resumes once", async () => {
  await using system = await startQueuePatterns();
  for (const message of ["resume", "pause", "runNow", "resume", "resume", "pause"]) {
    await system.client("a/report")[message]();
    await crashAndAdvance(system, "2 d");
  }
  assert.deepEqual(dueTimes(system.read("a/report")), [
    ...["01T06:00", "02T06:00", "05T00:00"],
    ...["07T06:00", "08T06:00", "09T06:00", "10T06:00"],
  ]);
});

test("a late run knows the first time that it has missed", async () => {
  await using system = await startQueuePatterns();
  await system.client("a/report").resume();
  system.crash("a", { downMs: "49 h" });
  await system.advance("3 d");
  assert.deepEqual(dueTimes(system.read("a/report")), ["01T06:00", "03T06:00"]);
});

test("an overlapping run is skipped, or with the page's edit cancels the older one", async () => {
  const [, cancel] = /replace that `return` with `(.+?)`/.exec(readDocument("docs/recipes/from-a-queue.md"))!;
  for (const [onOverlap, expected] of [
    ["return", ["01T05:30", "02T06:00"]],
    [cancel, ["01T06:00", "02T06:00"]],
  ] as const) {
    const { Report } = await edited("from-a-queue", "report", ["return;", `${onOverlap};`]);
    await using system = await startKinds({ reports: Report });
    await system.client("a/reports")("1").resume();
    await system.advance("330 min");
    await system.client("a/reports")("1").runNow();
    await crashAndAdvance(system, "2 d");
    assert.deepEqual(dueTimes(system.read("a/reports")("1")), expected);
  }
});

test("each call waits for its own condition, and changes do not extend its time limit", async () => {
  await using system = await startKinds({ proposals: (await moduleOf("signals/proposal"))["Proposal"] });
  const proposal = system.client("a/proposals")("1");
  const ended: string[] = [];
  for (const quorum of [1, 2, 3])
    proposal.decide(quorum).then(
      (answer: string) => ended.push(`${quorum} ${answer}`),
      (error: Anything) => ended.push(`${quorum} ${error.code}`),
    );
  for (const [who, count] of [
    ["ann", 1],
    ["ann", 1],
    ["bob", 2],
  ] as const) {
    await crashAndAdvance(system, "23 h");
    await proposal.vote(who);
    await system.advance("1 s");
    assert.equal(ended.length, count);
  }
  await crashAndAdvance(system, "4 h");
  assert.deepEqual(ended, ["1 accepted", "2 accepted", "3 MK_TIMED_OUT"]);
  assert.equal(await proposal.decide(2), "accepted");
});

test("signals are received in order and once, whether they come early or late", async () => {
  await using system = await startKinds({ inboxes: (await moduleOf("signals/inbox"))["Inbox"] });
  const inbox = system.client("a/inboxes")("1");
  for (const text of ["a", "b"]) await inbox.signal(text);
  await crashAndAdvance(system, "1 d");
  assert.deepEqual([await inbox.receive(), await inbox.receive()], ["a", "b"]);
  const waiting = Promise.all([inbox.receive(), inbox.receive()]);
  for (const text of ["c", "d"]) {
    await crashAndAdvance(system, "20 min");
    await inbox.signal(text);
  }
  assert.deepEqual((await waiting).sort(), ["c", "d"]);
  const silence = assert.rejects(inbox.receive(), { code: "MK_TIMED_OUT" });
  await system.advance("61 min");
  await silence;
  await Promise.all(Array.from({ length: 1_000 }, (_, index) => inbox.signal(`${index}`)));
  await assert.rejects(inbox.signal("more"), /full/);
  assert.equal(await inbox.receive(), "0");
});

test("a mutex admits one run at a time, in order", async () => {
  const { Lock, Print } = await moduleOf("signals/lock");
  await using system = await startKinds({ locks: Lock, prints: Print });
  const ended: string[] = [];
  for (const id of ["1", "2", "3"]) {
    system
      .client("a/prints")(id)
      .run()
      .then(() => ended.push(id));
    await system.advance("1 s");
  }
  for (const expected of ["1", "1,2", "1,2,3"]) {
    await crashAndAdvance(system, "1 min");
    assert.equal(String(ended), expected);
  }
  assert.equal(system.read("a/locks")("printer").lease, undefined);
});

test("a run that is cancelled in the queue of a mutex takes it for one lease", async () => {
  const { Lock, Print } = await moduleOf("signals/lock");
  class ImpatientPrint extends Print {
    static readonly messages = { run: true, runAndCancel: true };
    async runAndCancel(): Promise<void> {
      const job = this["run"]();
      await this["turn"].sleep("1 s");
      this["turn"].cancel(job);
    }
  }
  await using system = await startKinds({ locks: Lock, prints: ImpatientPrint });
  const lock = system.client("a/locks")("printer");
  const first = await lock.acquire();
  const cancelled = system.client("a/prints")("1").runAndCancel();
  await system.advance("2 s");
  await cancelled;
  await lock.release(first);
  await crashAndAdvance(system, "299 s");
  assert.notEqual(system.read("a/locks")("printer").lease, undefined);
  await system.advance("2 s");
  assert.equal(await lock.acquire(), 3);
});

test("a lease ends by itself, and its holder cannot release the next one", async () => {
  await using system = await startKinds({ locks: (await moduleOf("signals/lock"))["Lock"] });
  const lock = system.client("a/locks")("printer");
  const tokens = [await lock.acquire()];
  for (let i = 0; i < 2; i++) lock.acquire().then((token: number) => tokens.push(token));
  await crashAndAdvance(system, "299 s");
  assert.deepEqual(tokens, [1]);
  await crashAndAdvance(system, "2 s");
  await lock.release(1);
  await system.advance("4 min");
  assert.deepEqual(tokens, [1, 2]);
  await lock.release(2);
  await system.advance("1 s");
  assert.deepEqual(tokens, [1, 2, 3]);
});

test("a saga undoes in reverse all steps that have begun, wherever it is refused and wherever the node crashes", async () => {
  const trips = await appOf("undo/trip");
  const paths = ["flights/1", "hotels/1", "cars/1"];
  for (let refused = 0; refused <= paths.length; refused++) {
    const begun = paths.slice(0, refused + 1);
    const undone = refused < paths.length ? [...begun].reverse() : [];
    const expected = [...begun.map((path) => `PUT ${path}`), ...undone.map((path) => `DELETE ${path}`)];
    for (const crashAt of expected) {
      const asked: string[] = [];
      let isWaitingForCrash = false;
      let hasCrashed = false;
      const ask = (method: string, path: string): void => {
        isWaitingForCrash = !hasCrashed && `${method} ${path}` === crashAt;
        if (isWaitingForCrash) throw new Error("status 503");
        asked.push(`${method} ${path}`);
        if (method === "PUT" && path === paths[refused]) throw new Rejection("sold out");
      };
      await using system: Anything = await startSystem({ a: trips }, { effects: { a: { ask } } });
      const outcome = Promise.allSettled([system.client("a/trips").book("1")]);
      await system.waitUntil(() => isWaitingForCrash);
      hasCrashed = true;
      await crashAndAdvance(system, "1 min");
      assert.deepEqual(asked, expected);
      assert.equal((await outcome)[0].status, undone.length > 0 ? "rejected" : "fulfilled");
    }
  }
});

test("a cancelled saga also undoes the step that was under way", async () => {
  const { Trips } = await moduleOf("undo/trip");
  class ImpatientTrips extends Trips {
    static readonly messages = { bookAndCancel: true };
    async bookAndCancel(): Promise<void> {
      const job = this["book"]("1");
      await this["turn"].sleep("1 s");
      this["turn"].cancel(job);
    }
  }
  const undone: string[] = [];
  const ask = (method: string, path: string): void => {
    if (method === "DELETE") undone.push(path);
    else if (path === "hotels/1") throw new Error("status 503");
  };
  const a = (await appOf("undo/trip")).service("impatient", (): Anything => new ImpatientTrips());
  await using system: Anything = await startSystem({ a }, { effects: { a: { ask } } });
  const cancelled = system.client("a/impatient").bookAndCancel();
  await system.advance("1 min");
  await cancelled;
  assert.deepEqual(undone, ["hotels/1", "flights/1"]);
});

test("a step of a saga that keeps failing is held, and so is an undo", async () => {
  for (const [failing, expected] of [
    ["PUT hotels/1", ["PUT flights/1"]],
    ["DELETE hotels/1", ["PUT flights/1", "PUT hotels/1", "PUT cars/1", "DELETE cars/1"]],
  ] as const) {
    const asked: string[] = [];
    const ask = (method: string, path: string): void => {
      if (`${method} ${path}` === failing) throw new Error("status 503");
      asked.push(`${method} ${path}`);
      if (asked.at(-1) === "PUT cars/1") throw new Rejection("sold out");
    };
    await using system: Anything = await startSystem({ a: await appOf("undo/trip") }, { effects: { a: { ask } } });
    const error = failing.startsWith("PUT") ? { code: "MK_HELD_BACK" } : /sold out/;
    const ended = assert.rejects(system.client("a/trips").book("1"), error);
    await system.advance("3 h");
    await ended;
    assert.deepEqual(asked, expected);
    assert.equal(system.deadLetters("a").length, 1);
  }
});

test("a job for the workers resumes from its progress under a new URL, and each URL is dropped", async () => {
  const asked: string[] = [];
  const urls: string[] = [];
  const poll = (url: string, job: Anything): object => {
    if (!urls.includes(url)) urls.push(url);
    if (urls.length === 1 && job.done === 2) throw new Error("the worker is lost");
    asked.push(`${urls.indexOf(url)} from ${job.done}`);
    return job.done === job.frames ? { ...job, result: "video" } : { ...job, done: job.done + 1 };
  };
  const drop = (url: string): void => void asked.push(`${urls.indexOf(url)} dropped`);
  await using system: Anything = await startSystem(
    { a: await appOf("workers/videos") },
    { effects: { a: { poll, drop } } },
  );
  const video = system.client("a/videos")("1");
  await video.render(3);
  await crashAndAdvance(system, "1 min");
  await video.render(3);
  await video.cancel();
  assert.deepEqual(await video.show(), { frames: 3, done: 3, result: "video" });
  assert.deepEqual(asked.sort(), ["0 dropped", "0 from 0", "0 from 1", "1 dropped", "1 from 2", "1 from 3"]);
});
