/**
 * Goal: neither a start nor a restore takes the data of another node with the same name for its own, and no node starts where a restore
 * was killed. Method: real nodes in this process, and the command line; archives in a directory and in a small S3.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { app, type MaceKenError, startNode } from "maceken";
import { lineOf, linesIn } from "#maceken/archive/archive-names.js";
import { nodeInternals } from "#maceken/node/node.js";
import type { Note } from "#maceken/service/note.js";
import { S3Server, useS3 } from "../archive/s3-server.ts";
import { callOnceStarted, Folder, runArgs, servicesModule } from "../lib/harness.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { Counter } from "../lib/services.ts";
import { until } from "../lib/until.ts";

type Options = Partial<Omit<Parameters<typeof startNode>[0], "app">>;

const keys = ["ann", "bob", "cy", "di", "ed", "flo"];
const refused = { code: "MK_ARCHIVE_OTHER_NODE" };
const skip = findPostgres() === undefined && process.env["CI"] === undefined;

class Shop {
  readonly folder = new Folder();
  readonly notes: Note[] = [];
  readonly #t: TestContext;
  readonly #options: Options;

  constructor(t: TestContext, options: Options = {}) {
    this.#t = t;
    this.#options = { archive: this.at("archive"), ...options };
  }

  at(name: string): string {
    return join(this.folder.path, name);
  }

  /** `place`: a directory, or the URL of a database. */
  async start(place: string, options: Options = {}) {
    const node = await startNode({
      ...(place.includes("://") ? { log: place } : { data: this.at(place) }),
      ...({ ...this.#options, ...options } as object),
      app: app({ version: 1 }).keyed("counters/:key", Counter as new (key: string) => Counter, { wasUnnamed: true }),
      name: "shop",
      onNote: (note) => void this.notes.push(note),
    });
    this.#t.after(() => node.stop());
    const { driver } = nodeInternals(node);
    await until("the parts meet", () => !this.#options.parts || driver.forwarding?.awayMs(1) === undefined);
    return node;
  }

  /** Runs a node that counts in each key and archives that. Returns its data id. */
  async count(place: string, times: number, options: Options = {}): Promise<string> {
    const startMs = Date.now();
    const node = await this.start(place, options);
    const { incarnation } = nodeInternals(node).kernel.view;
    for (let i = 0; i < times; i++) for (const key of keys) await node.client("counters")(key).add();
    const names = this.#options.parts === undefined ? ["shop"] : ["shop", "shop.1"];
    const isArchivedUntil = async (ms: number): Promise<boolean> => {
      await delay(200);
      const { stretches } = await this.json("archive", this.#options.archive!);
      const reaches = (name: string) => (each: any) => each.name === name && Date.parse(each.to.at) >= ms;
      return names.every((name) => stretches.some(reaches(name)));
    };
    await until("each part has a line", () => isArchivedUntil(startMs));
    await delay(20);
    const doneMs = Date.now() - 10;
    await node.stop();
    if (!(await isArchivedUntil(doneMs))) {
      // A stop waits only briefly for the archive, and the next run adds the remainder.
      await using _ = await this.start(place, options);
      await until("the archive has all turns", () => isArchivedUntil(doneMs));
    }
    return incarnation.slice(0, 12);
  }

  async json(...args: string[]): Promise<any> {
    const { code, stdout, stderr } = await this.folder.run(...args, "--json");
    assert.equal(code, 0, stderr + stdout);
    return JSON.parse(stdout);
  }

  /** Restores the archive into an empty directory, and returns the different counts of its keys, with the warnings. */
  async restored(target: string, ...more: string[]): Promise<[counts: number[], warnings: string]> {
    const { warnings = [] } = await this.json("restore", this.#options.archive!, target, ...more);
    const counts = await this.json("query", target, "[...services.values()].map(({ count }) => count)");
    assert.equal(counts.length, keys.length);
    return [[...new Set<number>(counts)], warnings.join()];
  }

  async refusal(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.folder.run(...args);
    assert.equal(code, 2, stdout + stderr);
    return stderr;
  }

  /** The value of `startEmpty` that the refusal names. */
  async consent(place: string): Promise<string> {
    const error = await this.start(place).then(
      () => assert.fail("the node has started"),
      (error: MaceKenError) => error,
    );
    assert.equal(error.code, refused.code);
    return (error.details as { startEmpty: string }).startEmpty;
  }

  get warnings(): number {
    return this.notes.filter(({ code }) => code === refused.code).length;
  }
}

for (const parts of [undefined, 2]) {
  const shape = parts === undefined ? "in one piece" : "in parts";

  test(`a node ${shape} that has lost its disk does not start empty, unless it is told to`, async (t) => {
    const shop = new Shop(t, { parts });
    const lost = await shop.count("data", 3);
    rmSync(shop.at("data"), { recursive: true });
    const startEmpty = await shop.consent("data");
    assert.deepEqual(await shop.restored("data"), [[3], ""]);
    await assert.rejects(shop.start("empty", { startEmpty: "yes" }), { code: "MK_USAGE" });
    const empty = await shop.count("empty", 1, { startEmpty });
    assert.equal(shop.warnings > 0, true);
    await assert.rejects(shop.start("third", { startEmpty }), refused);

    const [counts, warning] = await shop.restored("last");
    assert.deepEqual(counts, [1]);
    assert.match(warning, new RegExp(`with the data id ${empty}.*--data-id.*\n.*data id ${lost}`));
    assert.match((await shop.folder.run("restore", "archive", "--dry-run")).stdout, /^WARNING: .* more than one node/m);
    assert.match((await shop.json("archive", "archive", "--verify")).warnings[0], /more than one node called shop/);
    assert.deepEqual(await shop.restored("chosen", "--data-id", lost), [[3], ""]);
    assert.match(await shop.refusal("restore", "archive", "new", "--data-id", "abc"), /no data id abc/);

    // The restored node continues the first one, and nothing overlaps.
    await shop.count("chosen", 1);
    assert.deepEqual((await shop.restored("again"))[0], [4]);
  });

  for (const kind of ["stranger", "restored copy"])
    test(`restore refuses to choose between a node ${shape} and a ${kind} that ran meanwhile`, async (t) => {
      const shop = new Shop(t, { parts });
      const production = await shop.count("production", 2);
      if (kind !== "stranger") await shop.restored("staging");
      const consent = kind === "stranger" ? { startEmpty: await shop.consent("staging") } : {};
      const staging = await shop.count("staging", 1, consent);
      assert.deepEqual(await shop.restored("early").then(([, warning]) => warning !== ""), kind === "stranger");
      shop.notes.length = 0;
      await shop.count("production", 3);
      assert.equal(shop.warnings > 0, true);
      for (const more of [[], ["--dry-run"], ["--skip-damaged"], ["--at", new Date().toISOString()]]) {
        const refusal = await shop.refusal("restore", "archive", "deep/new", ...more);
        assert.match(refusal, new RegExp(`same time\n.*--data-id.*\n.*${production}.*\n.*${staging}`));
      }
      assert.ok(!existsSync(shop.at("deep")));
      assert.deepEqual(await shop.restored("ours", "--data-id", production), [[5], ""]);
      assert.deepEqual(await shop.restored("theirs", "--data-id", staging), [[kind === "stranger" ? 1 : 3], ""]);
    });
}

test("an empty node with the key of a lost one is another node", async (t) => {
  const shop = new Shop(t);
  await shop.count("data", 3);
  mkdirSync(shop.at("empty"));
  cpSync(shop.at("data/maceken.identity"), shop.at("empty/maceken.identity"));
  await shop.count("empty", 1, { startEmpty: await shop.consent("empty") });
  assert.match((await shop.restored("new"))[1], /more than one node/);
});

function writeKeyedApp({ folder }: Shop): void {
  folder.write("services.ts", servicesModule);
  const program = `import { app } from "maceken";
import { Counter } from "./services.ts";
export default app({ version: 1 }).keyed("counters/:key", Counter, { wasUnnamed: true });
`;
  folder.write("shop.ts", program);
}

test("`maceken run` refuses with the exit code of lost data, and leaves the directory to the restore", async (t) => {
  const shop = new Shop(t);
  await shop.count("data", 3);
  writeKeyedApp(shop);
  for (const [at, more] of [[], ["--spare"], ["--parts", "2"], ["--take-over"]].entries()) {
    const { code, stderr } = await shop.folder.run(
      ...runArgs("shop.ts", "shop", `new-${at}`, "--archive", "archive", ...more),
    );
    assert.equal(code, 4, stderr);
    assert.match(stderr, /MK_ARCHIVE_OTHER_NODE.*\n.*--start-empty 2/);
    assert.deepEqual(await shop.restored(`new-${at}`), [[3], ""]);
  }
  const consent = ["--archive", "archive", "--parts", "2", "--start-empty", await shop.consent("empty")];
  const node = shop.folder.start(runArgs("shop.ts", "shop", "empty", ...consent));
  await node.url();
  assert.equal((await node.kill("SIGTERM")).code, 0, node.stderr);
});

test("--verify fails for an archive that is empty or missing", async () => {
  const folder = new Folder();
  for (const place of [".", "missing"]) {
    const { code, stderr } = await folder.run("archive", place, "--verify");
    assert.deepEqual([code, /nothing can be restored/.test(stderr)], [4, true]);
    assert.equal((await folder.run("archive", place)).code, 0);
  }
});

async function shopInS3(t: TestContext, options: Options = {}): Promise<{ shop: Shop; server: S3Server }> {
  const server = await S3Server.start();
  t.after(() => server.stop());
  useS3(server.url);
  return { shop: new Shop(t, { archive: "s3://bucket/nodes", ...options }), server };
}

test("a node starts although its archive refuses or hangs, and looks before it writes", async (t) => {
  const { shop, server } = await shopInS3(t);
  await shop.count("data", 1);
  await assert.rejects(shop.start("empty"), refused);
  server.instead = () => true;
  await (await shop.start("waited")).stop();
  assert.match(shop.notes.find(({ code }) => code === "MK_ARCHIVE_UNAVAILABLE")!.message, /not answered for 10 s/);
  server.instead = (response) => response.writeHead(403).end("<Error><Code>AccessDenied</Code></Error>");
  await shop.start("empty");
  assert.equal(shop.warnings, 0);
  server.instead = () => false;
  await until("the node warns", () => shop.warnings === 1);
});

/** Starts the restore, and kills it when it asks for an object of the archive. */
async function killDuringDownload(shop: Shop, server: S3Server, ...target: string[]): Promise<void> {
  let isAsked = false;
  server.instead = ({ req }) => (isAsked ||= req.url!.includes("/log-"));
  const command = shop.folder.start(["restore", "s3://bucket/nodes", ...target], { TMPDIR: shop.folder.path });
  await until(
    "the download begins",
    () => isAsked,
    () => command.stderr,
  );
  await command.kill("SIGKILL");
  server.instead = () => false;
}

for (const isInDatabase of [false, true])
  test(`no node starts ${isInDatabase ? "in a database" : "in a directory"} after a restore was killed during its download`, {
    skip: isInDatabase && skip,
  }, async (t) => {
    const { shop, server } = await shopInS3(t);
    await shop.count("data", 3);
    const database = isInDatabase ? await PostgresServer.create({ fsync: "off" }) : undefined;
    t.after(() => database?.remove());
    const place = database === undefined ? "new" : `${database.url}?copies=1`;
    const target = database === undefined ? [place] : ["shop", "--log", place];

    // A restore that is refused leaves no mark, and neither does a start.
    await shop.refusal("restore", "s3://bucket/nodes", ...target, "--at", "999");
    await assert.rejects(shop.start(place), refused);

    await killDuringDownload(shop, server, ...target, "--parts", "2");
    await shop.refusal("restore", "s3://bucket/nodes", ...target, "--at", "999");
    for (const options of [{}, { archive: undefined }, { parts: 2 }, { part: "1/2" as const, archive: undefined }])
      await assert.rejects(shop.start(place, options), { code: "MK_COPY_UNFINISHED" }, JSON.stringify(options));
    const { replaced } = await shop.json("restore", "s3://bucket/nodes", ...target, "--parts", "2");
    assert.equal(replaced, undefined);
    const node = await shop.start(place, { parts: 2, archive: undefined });
    assert.equal(await node.client("counters")("ann").add(), 4);
    await node.stop();
    if (database === undefined) assert.ok(!readdirSync(shop.folder.path).some((name) => name.startsWith("maceken-")));
  });

test("retention in parts removes the lines from before a restore, and not those of a stranger", async (t) => {
  const shop = new Shop(t, { parts: 2 });
  const { folder } = shop;
  writeKeyedApp(shop);
  folder.write(
    "clock.cjs",
    "const { now } = Date;\nDate.now = () => now() - Number(process.env.HOURS_AGO) * 3_600_000;\n",
  );
  const lines = (): string[] => (existsSync(shop.at("archive")) ? readdirSync(shop.at("archive")) : []);
  /** Returns the folders that the run has added. */
  const run = async (data: string, hoursAgo: number, isDone: () => Promise<boolean>, ...more: string[]) => {
    const before = lines();
    const env = { NODE_OPTIONS: `--require ${JSON.stringify(shop.at("clock.cjs"))}`, HOURS_AGO: `${hoursAgo}` };
    const options = ["--parts", "2", "--archive", "archive", "--keep-archive", "1 h", ...more];
    const node = folder.start(runArgs("shop.ts", "shop", data, ...options), env);
    const url = await node.url();
    for (const key of keys) await callOnceStarted(url, `/${key}/add`);
    await until("the archive is as expected", isDone, () => `${lines()}\n${node.stderr}`);
    assert.equal((await node.kill("SIGTERM")).code, 0, node.stderr);
    // The thread that names the folders has the real clock.
    for (const { folder: name, node, beganMs, incarnation } of linesIn(
      lines().filter((line) => !before.includes(line)),
    )) {
      const aged = lineOf(node, beganMs - hoursAgo * 3_600_000, incarnation).folder;
      renameSync(shop.at(`archive/${name}`), shop.at(`archive/${aged}`));
    }
    return lines().filter((line) => !before.includes(line));
  };
  const has = (count: number) => async () => (await shop.json("archive", "archive")).stretches.length === count;
  const stranger = await run("stranger", 9, has(2));
  await run("first", 7, has(4), "--start-empty", new Date().toISOString());
  await shop.json("backup", "first", "backup");
  await shop.json("restore", "backup", "second");
  const second = await run("second", 5, has(6));
  await run("second", 0, async () => lines().length === 4);
  assert.deepEqual(lines().sort(), [...stranger, ...second].sort());
  assert.deepEqual((await shop.json("archive", "archive", "--verify")).stretches.length, 4);
});
