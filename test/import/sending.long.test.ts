/**
 * Goal: each row of an import runs once and in the order of its URL, whatever is killed, lost or edited (K10). Method: the command runs as a
 * process against a real node, mostly through a proxy that fails at chosen rows.
 */
import assert from "node:assert/strict";
import { readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, test } from "node:test";
import type { Ended } from "../lib/harness.ts";
import { until } from "../lib/until.ts";
import { Desk, passAll } from "./desk.ts";

const desk = new Desk();
await Promise.all([desk.up(), desk.openProxy()]);
beforeEach(() => {
  desk.intercept = passAll;
});

function writeRows(org: string, ...notes: string[]): string {
  desk.write(`${org}.csv`, `org,note\n${notes.map((note) => `${org},${note}\n`).join("")}`);
  return `${org}.csv`;
}

function assertEnd({ code, stdout, stderr }: Ended, expected: number, pattern: RegExp): void {
  assert.equal(code, expected, stdout + stderr);
  assert.match(stderr + stdout, pattern);
}

async function assertSendsNothing(run: () => Promise<Ended>, code: number, pattern: RegExp): Promise<void> {
  const before = desk.requests;
  assertEnd(await run(), code, pattern);
  assert.equal(desk.requests, before);
}

test("equal rows are two rows, a finished import says so, and --again sends it anew", async () => {
  const file = writeRows("twice", "a", "a");
  await assertSendsNothing(() => desk.import(file, "--dry-run"), 0, /line 3: POST .*orgs\/twice\/add.*2 rows/s);
  assert.deepEqual(
    readdirSync(desk.path).filter((name) => name.startsWith("twice")),
    [file],
  );
  assertEnd(await desk.import(file), 0, /2 rows accepted/);
  await assertSendsNothing(() => desk.import(file), 0, /already finished/);
  assert.deepEqual(await desk.notes("twice"), ["a", "a"]);
  await desk.killAt("a", file, "--again");
  assertEnd(await desk.import(file, "--again"), 0, /continuing/);
  assert.deepEqual(await desk.notes("twice"), ["a", "a", "a", "a"]);
});

test("a placeholder with a space at its edge is pointed out", async () => {
  desk.write("padded.csv", "org,note\npad,a\npad ,b\n pad,c\n");
  const warning = /\{org\} in line 3 begins or ends with a space.*2 rows in all/;
  await assertSendsNothing(() => desk.import("padded.csv", "--dry-run"), 0, warning);
  assertEnd(await desk.import("padded.csv"), 0, warning);
  assert.deepEqual(await desk.notes("pad "), ["b"]);
});

test("answers that may not be from a node get one warning, and a redirection names its target", async () => {
  assert.equal((await desk.import(writeRows("real", "a"))).stderr, "");
  desk.intercept = (_, response) => void response.end("fine");
  assertEnd(
    await desk.import(writeRows("other", "a", "b")),
    0,
    /^.*line 2 lacks the header maceken-turn.*\n.*2 rows accepted/,
  );
  desk.intercept = (_, response) => void response.writeHead(308, { location: "/v2/add" }).end();
  assertEnd(await desk.import(writeRows("redirected", "a")), 1, /308: the server redirects to \/v2\/add/);
});

test("a file that is broken in its last line sends nothing", async () => {
  await assertSendsNothing(() => desk.import(writeRows("broken", "a", '"b')), 2, /broken\.csv, line 3: a quote/);
});

test("refused rows survive a kill, are reported with their lines, and their file can be corrected and imported", async () => {
  desk.write(
    "mixed.csv",
    'Notes\norg;note\nmixed;bad 1\n..;x\nforeign;y\n;z\na/b;"one;\ntwo"\nmixed;kill\nmixed;bad 2\n',
  );
  await desk.killAt("kill", "mixed.csv");
  const lines =
    /line 3: 409 .*bad\n.*line 4: \{org\} is "\.\.".*\n.*line 5: 401.*\n.*line 6: \{org\} is empty\n.*line 10: 409.*\n.*2 rows accepted, 5 refused/;
  assertEnd(await desk.import("mixed.csv"), 12, lines);
  const refused = desk.read("mixed.refused.csv");
  assert.equal(refused, "org;note\nmixed;bad 1\n..;x\nforeign;y\n;z\nmixed;bad 2\n");
  await assertSendsNothing(() => desk.import("mixed.csv"), 12, /already finished.*mixed\.refused\.csv/s);
  desk.write("mixed.refused.csv", refused.replace("bad 1", "good").replace(/^(?:\.\.|foreign|);/gm, "mixed;"));
  assertEnd(await desk.import("mixed.refused.csv"), 12, /mixed\.refused-2\.csv/);
  assertEnd(await desk.import("mixed.refused-2.csv"), 12, /0 rows accepted/);
  desk.write("mixed.refused-2.csv", "org;note\nmixed;at last\n");
  assertEnd(await desk.import("mixed.refused-2.csv"), 0, /1 row accepted/);
  assert.deepEqual(await desk.notes("mixed"), ["kill", "good", "x", "y", "z", "at last"]);
  assert.deepEqual(await desk.notes("a/b"), ["one;\ntwo"]);
});

test("only rows that were not sent may be edited between two runs", async () => {
  await desk.killAt("b", writeRows("edited", "a", "b", "c"));
  await assertSendsNothing(
    () => desk.import(writeRows("edited", "new", "a", "b", "c")),
    1,
    /MK_IMPORT_UNSAFE.*first 2 rows/,
  );
  desk.write("edited.csv", "\ufefforg;note\r\nedited;a\r\n\r\nedited;b\r\nedited;C\r\n");
  assertEnd(await desk.import("edited.csv"), 0, /3 rows accepted/);
  assertEnd(await desk.import(writeRows("edited", "a", "b", "C", "d")), 0, /1 row accepted/);
  await assertSendsNothing(() => desk.import(writeRows("edited", "A", "b", "C", "d")), 1, /MK_IMPORT_UNSAFE.*--again/s);
  assert.deepEqual(await desk.notes("edited"), ["a", "b", "C", "d"]);
});

test("a row without an answer is not sent again after the answers have expired, nor by another user", async () => {
  const file = writeRows("late", "a", "b", "c");
  await desk.killAt("b", file);
  assertEnd(await desk.begin(file, [], desk.proxyUrl, "bob").ended, 1, /line 3 was sent before.*login has changed/);
  await assertSendsNothing(
    () => desk.import(file, "--keep-answers", "1 ms"),
    1,
    /not safe to continue: line 3 may have run/,
  );
  await assertSendsNothing(() => desk.import(file, "--keep-answers", "24"), 2, /a time such as "7 d", not "24"/);
  assertEnd(await desk.import(file, "--keep-answers", "1 ms", "--skip-uncertain"), 12, /line 3: .*may have run/);
  assert.deepEqual(await desk.notes("late"), ["a", "b", "c"]);
});

test("a login that is missing or expires stops the import, which can continue at any later time", async () => {
  const file = writeRows("login", "a", "b", "c");
  assertEnd(await desk.begin(file, [], desk.proxyUrl, "nobody").ended, 1, /stopped at line 2: 401.*--header/s);
  desk.intercept = async (body, _, pass) => (await pass(body.includes('"a"') ? "ann" : "expired"))();
  assertEnd(await desk.import(file), 1, /1 of 3 rows accepted, 0 refused.*stopped at line 3: 401/s);
  desk.intercept = passAll;
  assertEnd(await desk.import(file, "--keep-answers", "1 ms"), 0, /3 rows accepted/);
  assert.deepEqual(await desk.notes("login"), ["a", "b", "c"]);
});

test("lost answers, 502 and 503 are tried again in order, until the timeout", async () => {
  const file = writeRows("flaky", "a", "b", "c");
  desk.intercept = (_, response) => void response.writeHead(503).end("down");
  assertEnd(await desk.import(file, "--timeout", "300 ms"), 1, /taken no row for 300 ms: line 2: 503: down/);
  let count = 0;
  desk.intercept = async (_, response, pass) => {
    const step = count++ % 4;
    if (step === 0) return void response.writeHead(503).end();
    const answer = await pass();
    if (step === 1) response.destroy();
    else if (step === 2) response.writeHead(502).end();
    else answer();
  };
  assertEnd(await desk.import(file), 0, /3 rows accepted/);
  assert.deepEqual(await desk.notes("flaky"), ["a", "b", "c"]);
});

test("only the pause after a 429 is exempt from the timeout", async () => {
  const file = writeRows("limited", "a");
  desk.intercept = (_, response) => void response.writeHead(503, { "retry-after": "3600" }).end();
  assertEnd(await desk.import(file, "--timeout", "300 ms"), 1, /taken no row/);
  let date = "";
  desk.intercept = (_, response) => {
    date = new Date(Date.now() + 7_000).toUTCString();
    desk.intercept = passAll;
    response.writeHead(429, { "retry-after": date }).end();
  };
  assertEnd(await desk.import(file, "--timeout", "5 s"), 0, /1 row accepted/);
  assert.ok(Date.now() >= Date.parse(date));
});

test("a 503 with a date beyond the timeout does not stop an import", async () => {
  desk.intercept = (_, response) => {
    desk.intercept = passAll;
    response.writeHead(503, { "retry-after": new Date(Date.now() + 3_600_000).toUTCString() }).end();
  };
  assertEnd(await desk.import(writeRows("maintained", "a")), 0, /1 row accepted/);
});

test("a dry run warns that the node refuses a number with too many digits", async () => {
  desk.write("long.jsonl", '{"org":"long","note":"a","id":1234567890123456701}\n');
  assertEnd(
    await desk.import("long.jsonl", "--dry-run"),
    0,
    /1234567890123456701 in line 1 .*will refuse.*0 cannot be sent/s,
  );
});

test("a wrong URL refuses no row, and a lost progress file or another address of the node doubles none", async () => {
  const file = writeRows("moved", "a", "b");
  const mistyped = await desk.start(["import", file, `${desk.nodeUrl}/orgs/{org}/ad`, "--header", "x-user: ann"]).ended;
  assertEnd(mistyped, 1, /0 refused.*MK_METHOD_UNKNOWN/s);
  await desk.killAt("b", file);
  assertEnd(await desk.begin(file, [], desk.nodeUrl).ended, 0, /2 rows accepted/);
  for (const name of readdirSync(desk.path)) if (/^moved.*progress$/.test(name)) rmSync(join(desk.path, name));
  assertEnd(await desk.import(file), 0, /2 rows accepted/);
  assert.deepEqual(await desk.notes("moved"), ["a", "b"]);
});

test("an import that runs cannot be started twice, and an interrupted one continues", async () => {
  const file = writeRows("busy", "a", "b");
  let release: (() => void) | undefined;
  desk.intercept = async (_body, _response, pass) => {
    release = await pass();
  };
  const first = desk.begin(file);
  await until("a row waits", () => release !== undefined);
  await assertSendsNothing(() => desk.import(file), 1, /another process/);
  assertEnd(await first.kill("SIGTERM"), 1, /interrupted/);
  desk.intercept = passAll;
  assertEnd(await desk.import(file), 0, /2 rows accepted/);
  assert.deepEqual(await desk.notes("busy"), ["a", "b"]);
});

test("a large file with many URLs runs once and in order while both sides are killed", async () => {
  const orgs = Array.from({ length: 40 }, (_, i) => `many${i}`);
  const rows = Array.from({ length: 30_000 }, (_, i) => ({
    org: orgs[i % 37 === 0 ? 0 : i % 40]!,
    note: i % 500 === 7 ? `bad${i}` : `${i >> 6}`,
  }));
  desk.write("many.jsonl", rows.map((row) => `${JSON.stringify(row)}\n`).join(""));
  const options = ["--progress", "many.progress"];
  const reached = (count: number) => until("rows arrive", async () => (await desk.notes("many1")).length > count);
  for (const count of [50, 200, 350]) {
    const started = desk.begin("many.jsonl", options, desk.nodeUrl);
    await reached(count);
    await started.kill("SIGKILL");
    assert.ok(statSync(join(desk.path, "many.progress")).size < 80_000);
  }
  const last = desk.begin("many.jsonl", options, desk.nodeUrl);
  await reached(500);
  await desk.node.kill("SIGKILL");
  await desk.up();
  assertEnd(await last.ended, 12, /29940 rows accepted, 60 refused/);
  const isBad = ({ note }: { note: string }): boolean => note.startsWith("bad");
  for (const org of orgs)
    assert.deepEqual(
      await desk.notes(org),
      rows.filter((row) => row.org === org && !isBad(row)).map(({ note }) => note),
    );
  assert.equal(
    desk.read("many.refused.jsonl"),
    rows
      .filter(isBad)
      .map((row) => `${JSON.stringify(row)}\n`)
      .join(""),
  );
});
