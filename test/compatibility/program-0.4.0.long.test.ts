/**
 * Goal: programs written for 0.4.0 do the same with the newest build, on the data that they have already. Method: as program-0.1.0.long.test.ts,
 * with what 0.4.0 has added: kinds, lists, sleeping keys and effects that yield. The data that each release has left with such work under way
 * (test/fixtures/make-keys.ts) are continued by the newest build. The last release continues those of the newest build.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import {
  ask,
  eventuallyAnswers,
  harbour,
  leaveLibraryAtWork,
  longId,
  sleepingBooks,
  south,
  startLibrary,
  waitingCalls,
} from "../fixtures/library-at-work.ts";
import { lastRelease, releasesSince, unpackData } from "../fixtures/releases.ts";
import { Installation } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const version = "0.4.0";
const newest = new Installation("newest", version);
const root = scratchDirectory("program");

/** Starts a library that `leaveLibraryAtWork` has left, and checks that all its data are there and all its work ends. */
async function finishWork(build: Installation, data: string, parts: number): Promise<void> {
  let node = await startLibrary(build, data, parts);
  const answerTo = (call: keyof typeof waitingCalls) => {
    const [path, args, key] = waitingCalls[call];
    return ask(node, path, args, key);
  };
  assert.ok((await sleepingBooks(build, data)) >= 6);

  const lent = ["harbour/emma", `süd/${longId}`];
  assert.deepEqual(await ask(node, "office/overview"), { branches: ["harbour", "süd"], lent });
  const first = await ask(node, `${harbour}/books`, ["in"]);
  assert.deepEqual([first.rows, first.total], [["ivanhoe", "dracula"], 4]);
  assert.deepEqual((await ask(node, `${harbour}/books`, ["in", first.next])).rows, ["ulysses", "beloved"]);
  assert.equal((await node.post("branches/closed/books/lost/get", [])).body.code, "MK_NO_SUCH_KEY");
  assert.equal(await ask(node, `${harbour}/buy`, ["emma", 1815], "buy 1815"), "emma");
  const reused = await node.post(`${harbour}/buy`, ["emma", 1], { "idempotency-key": "buy 1815" });
  assert.equal(reused.body.code, "MK_KEY_REUSED");

  assert.equal(await answerTo("scan"), "[1][2][3][4][5][6]");
  await ask(node, `${harbour}/goOn`);
  assert.deepEqual(await answerTo("stock"), ["emma", "ivanhoe", "dracula", "ulysses", "beloved"]);
  await ask(node, `${harbour}/books/emma/giveBack`, ["as new"]);
  assert.equal(await answerTo("loan"), "ann has returned emma, as new");
  await eventuallyAnswers(node, "office/overview", { branches: ["harbour", "süd"], lent: lent.slice(1) });

  await ask(node, `${south}/close`);
  await eventuallyAnswers(node, "office/overview", { branches: ["harbour"], lent: [] });
  const [path, args, key] = waitingCalls.longLoan;
  assert.equal((await node.post(path, args, { "idempotency-key": key })).body.code, "MK_ERASED");

  await node.process.kill("SIGTERM");
  node = await startLibrary(build, data, parts);
  assert.equal((await ask(node, `${harbour}/books`, ["in"])).total, 5);
  assert.equal((await node.post(`${south}/books/faust/get`, [])).body.code, "MK_NO_SUCH_KEY");
  await node.process.kill("SIGTERM");
}

for (const release of releasesSince(version)) {
  for (const [name, parts] of [
    ["keys", 1],
    ["keys-in-parts", 2],
  ] as const)
    test(`the newest build finishes the work in the directory ${name} of ${release.version}`, async () => {
      await finishWork(newest, unpackData(release.path(name), join(root, `${release.version}-${name}`)), parts);
    });
}

test("the last release finishes the work that the newest build has left", async () => {
  const data = join(root, "back");
  await leaveLibraryAtWork(newest, data, 1);
  await finishWork(new Installation(lastRelease(), version), data, 1);
});
