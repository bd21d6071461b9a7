/** Goal and method: those of directory.long.test.ts, with the log in PostgreSQL. */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test, type TestContext } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { call } from "../../lib/harness.ts";
import { about, Adders, countersApp } from "../../cli/run-parts.ts";
import { freePorts } from "../../lib/free-ports.ts";
import { findPostgres, PostgresServer } from "../../lib/postgres.ts";
import { keys, runs, storedKey, Versions } from "./app.ts";

describe("deployments on several machines", {
  skip: findPostgres() === undefined && process.env["CI"] === undefined,
}, () => {
  let server: PostgresServer;
  let databases = 0;
  before(async () => {
    server = await PostgresServer.create({ fsync: "off" });
  });
  after(() => server.remove());

  async function running(t: TestContext) {
    const folder = new Versions();
    await server.run(`CREATE DATABASE node${++databases}`);
    const log = `${server.url.replace(/[^/]*$/, `node${databases}`)}?copies=1`;
    const start = async (version: number, ...more: string[]) => {
      const [port] = await freePorts(1);
      const TMPDIR = join(folder.path, `tmp-${port}`);
      mkdirSync(TMPDIR);
      const where = ["--name", "counters", "--log", log, "--parts", "2", "--http", String(port)];
      const parent = folder.start(["run", `${version}/counters.ts`, ...where, ...more], { TMPDIR });
      t.after(() => parent.kill("SIGKILL"));
      return { parent, url: `http://127.0.0.1:${port}` };
    };
    const { parent: old, url } = await start(1);
    await old.url();
    await runs(url, 1, 1);
    await call(url, `/${storedKey}/add`, 1);
    return { folder, start, old, url };
  }

  test("a slow start, a hold and a stop pause nobody, and work that arrives meanwhile refuses the whole deployment", async (t) => {
    const { folder, start, old, url } = await running(t);
    const adders = new Adders(url, keys);
    folder.write("slow", "");
    const { parent: slow } = await start(2);
    await slow.until(/is slow/);
    await adders.goOn();
    await slow.kill("SIGTERM");
    folder.unset("slow");

    const { parent: held } = await start(2, "--hold");
    await held.until(/has been tried on all parts, and is held back/, "stderr");
    let napAnswer: unknown;
    void call(url, `/${keys[1]}/nap`, 600_000).then(
      (answer) => (napAnswer = answer.body),
      () => {},
    );
    await old.until(/naps/, "stderr");
    held.child.kill("SIGUSR2");
    const { code, stderr } = await held.ended;
    assert.match(stderr, /^MK_FRAMES_OUTDATED: part 1: /m);
    assert.notEqual(code, exitCode.ok);
    assert.doesNotMatch(stderr, /upgraded from/);
    await adders.check();
    assert.equal(napAnswer, undefined);
    await runs(url, 1, 1);
  });

  test("two new machines change their parts together, and no request to the old machine fails", async (t) => {
    const { start, old, url } = await running(t);
    const first = await start(2, "--hold");
    await first.parent.until(/is held back/, "stderr");
    const second = await start(2);
    await second.parent.until(/is held back/, "stderr");
    const adders = new Adders(url, keys);
    await adders.goOn();
    first.parent.child.kill("SIGUSR2");
    for (const { parent } of [first, second]) await parent.until(/ready, 1 of 2 parts here/);
    await adders.check();
    assert.equal((await old.kill("SIGTERM")).code, exitCode.ok);
    await runs(second.url, 2, 2);
  });

  test("the old machine does not stop its parts while the first write of the new ones is slow", async (t) => {
    const { folder, start, old, url } = await running(t);
    folder.write("dawdle", "");
    const adders = new Adders(url, keys);
    const next = await start(2);
    await next.parent.until(/ready/);
    assert.doesNotMatch(old.stderr, /moves to/);
    await adders.check();
  });

  test("a new process that hangs in the pause is replaced, and the old parts go on meanwhile", async (t) => {
    const { folder, start } = await running(t);
    folder.write("stall", "");
    const next = await start(2);
    await next.parent.until(/the deployment is tried again/, "stderr");
    await runs(next.url, 2, 2);
  });

  test("a part that refuses after another one has changed keeps its old process, and follows when it can", async (t) => {
    const { folder, start } = await running(t);
    folder.write("die", "");
    const { parent, url } = await start(2);
    await parent.until(/part 1 did not start: .*not now.*\n.*remedy: Some parts may have version 2/, "stderr");
    assert.doesNotMatch(parent.stderr, /unchanged/);
    await runs(url, 2, 1);
    folder.unset("refuse");
    await runs(url, 2, 2);
  });

  test("a deployment that is stuck is taken back with the command that it names", async (t) => {
    const { folder, start, old } = await running(t);
    folder.write("die", "");
    const { parent } = await start(2);
    await parent.until(/part 1 did not start[^]*stop all machines of version 2.*--take-back/, "stderr");
    await parent.kill("SIGTERM");
    await old.until(/part 0 of counters cannot run/, "stderr");
    await runs((await start(1, "--take-back-from", "2")).url, 1, 1);
  });

  test("a killed part keeps its version whatever was copied over its files, and a hung one is replaced", async (t) => {
    const { folder, old, url } = await running(t);
    folder.write("1/counters.ts", countersApp(2));
    process.kill((await about(url, keys[0]!)).pid, "SIGKILL");
    await old.until(/MK_FILES_CHANGED[^]*part 0 has started/, "stderr");
    await runs(url, 1, 1);
    process.kill((await about(url, keys[1]!)).pid, "SIGSTOP");
    await old.until(/part 1 has hung[^]*part 1 was killed/, "stderr");
    await runs(url, 1, 1);
  });
});
