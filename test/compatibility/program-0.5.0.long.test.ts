/**
 * Goal: programs written for 0.5.0 do the same with the newest build, on the data that they have already. Method: the newest build continues the
 * data that each release has left when it was killed (test/fixtures/make-work.ts). They have a write buffer, unique rows, and keys that sleep with
 * effects, held calls, deferred messages and locks. test/node/format-fixtures.test.ts shows where in the directories all that is.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import {
  bufferedCalls,
  clubs,
  invited,
  members,
  operate,
  send,
  startClubs,
  triesOf,
  waitingCalls,
} from "../fixtures/clubs-at-work.ts";
import { ask, eventuallyAnswers } from "../fixtures/library-at-work.ts";
import { releasesSince, unpackData } from "../fixtures/releases.ts";
import { Installation, type RunningNode } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const version = "0.5.0";
const newest = new Installation("newest", version);
const root = scratchDirectory("program");

type Member = { id: string; email: string; credit: number; history: string[] };

/** What the test expects of a club. It begins as the release has left the club, but with its mails sent. */
class ExpectedClub {
  readonly name: string;
  readonly members: Record<string, Member> = {};
  transfers = 2;

  constructor(name: string) {
    this.name = name;
    for (const id of members) this.add(id, `${id}@example.org`);
    for (const id of invited) this.note(id, `mailed ${name}/${id}`);
    this.change("ann", { credit: 70 });
    this.change("bob", { credit: 125 });
    this.change("cat", { credit: 105, email: "cat@example.net" });
    this.change("dan", { email: "dan@example.net" });
    this.note("ida", "asked to renew");
    this.note("joe", "asked for court 1");
  }
  add(id: string, email: string): void {
    this.members[id] = { id, email, credit: 100, history: [] };
  }
  change(id: string, fields: Partial<Member>): void {
    Object.assign(this.members[id]!, fields);
  }
  note(id: string, ...events: string[]): void {
    this.members[id]!.history.push(...events);
  }
  /** Waits until the node shows just this. */
  async isIn(node: RunningNode): Promise<void> {
    const all = Object.values(this.members).sort((a, b) => a.credit - b.credit || a.id.localeCompare(b.id));
    const overview = { joined: all.length, transfers: this.transfers, rows: all.length, members: all };
    await eventuallyAnswers(node, `clubs/${this.name}/overview`, overview);
    for (const { id, email } of all) assert.deepEqual(await ask(node, `clubs/${this.name}/whoHas`, [email]), [id]);
  }
}

const answered = (body: unknown) => ({ status: 200, body });

/** The row of eve is in a sorted file, and that of fay in the heap. The new rows of cat and dan are in the write buffer, with the tombstones of their old ones. */
async function checkUniqueRows(node: RunningNode, club: ExpectedClub): Promise<void> {
  const path = `clubs/${club.name}`;
  for (const email of ["eve@example.org", "fay@example.org", "cat@example.net", "dan@example.net"]) {
    const joined = await node.post(`${path}/join`, ["lee", email, 100]);
    const changed = await node.post(`${path}/members/ann/changeEmail`, [email]);
    for (const { body } of [joined, changed]) assert.equal(body.details?.code, "MK_NOT_UNIQUE", JSON.stringify(body));
  }
  await ask(node, `${path}/join`, ["lee", "cat@example.org", 100]);
  club.add("lee", "cat@example.org");
  await ask(node, `${path}/members/bob/changeEmail`, ["dan@example.org"]);
  club.change("bob", { email: "dan@example.org" });
}

async function checkTransfers(node: RunningNode, club: ExpectedClub): Promise<void> {
  const path = `clubs/${club.name}/transfer`;
  assert.match((await node.post(path, ["ann", "dan", 71])).body.message, /not enough credit/);
  assert.equal(await ask(node, path, ["ann", "dan", 70]), 0);
  club.transfers++;
  club.change("ann", { credit: 0 });
  club.change("dan", { credit: 170 });
}

/** The operator has resumed the charges and retried the held calls. */
async function finishWaitingCalls(node: RunningNode, club: ExpectedClub): Promise<void> {
  const answerTo = (call: keyof typeof waitingCalls) => send(node, club.name, waitingCalls[call]);
  const path = `clubs/${club.name}/members`;
  assert.deepEqual(await answerTo("charged"), answered(`charged ${club.name}/eve`));
  club.note("eve", `charged ${club.name}/eve`);

  club.change("ida", { credit: 70 });
  club.note("ida", "renewed for 30");
  await ask(node, `${path}/joe/confirm`, ["noon"]);
  assert.deepEqual(await answerTo("locking"), answered("court 1 at noon"));
  club.note("joe", "court 1 at noon", "asked for court 2");
  await club.isIn(node);
  assert.deepEqual(await answerTo("held"), answered("renewed for 30"));
  await ask(node, `${path}/joe/confirm`, ["dusk"]);
  assert.deepEqual(await answerTo("lockedOut"), answered("court 2 at dusk"));
  club.note("joe", "court 2 at dusk");

  await ask(node, `${path}/kim/giveCard`);
  assert.deepEqual(await answerTo("deferred"), answered("entered the hall"));
  club.note("kim", "entered the hall");
}

for (const release of releasesSince(version))
  for (const [name, parts] of [
    ["work", 1],
    ["work-in-parts", 2],
  ] as const)
    test(`the newest build finishes the work in the directory ${name} of ${release.version}`, async () => {
      const data = unpackData(release.path(name), join(root, `${release.version}-${name}`));
      const effects = release.effectsIn(name);
      const expected = clubs.map((club) => new ExpectedClub(club));
      let node = await startClubs(newest, data, parts);
      for (const club of expected) {
        // Each confirmed write is there, and does not run again when it is repeated.
        await club.isIn(node);
        for (const [call, answer] of bufferedCalls)
          assert.deepEqual(await send(node, club.name, call), answered(answer));
        assert.deepEqual(await send(node, club.name, ["join", ["ann", "ann@example.org", 100]]), answered(1));
        assert.equal((await send(node, club.name, waitingCalls.held)).status, 503);
        await checkUniqueRows(node, club);
        await checkTransfers(node, club);
        await club.isIn(node);
      }
      const mails = effects.filter(([what]) => what.startsWith("mail"));
      assert.deepEqual(triesOf(data).sort(), mails, "the charges are still paused");

      await operate(newest, "effects", "resume", data, "charge");
      await operate(newest, "dead", "retry", data, "--all");
      for (const club of expected) await finishWaitingCalls(node, club);

      // This merges the write buffer and the release's sorted files into new files, from which the next start reads.
      await operate(newest, "compact", data);
      await node.process.kill("SIGTERM");
      node = await startClubs(newest, data, parts);
      for (const club of expected) await club.isIn(node);
      await node.process.kill("SIGTERM");
      assert.deepEqual(
        triesOf(data).sort(),
        effects,
        "each effect has run once, with the key that the release gave it",
      );
    });
