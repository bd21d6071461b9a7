/**
 * Goal: a long name is refused clearly towards a node of each release, which is not harmed and goes on talking; and a
 * release refuses data with a long name, but opens those of an app that uses nothing new. Method: real processes.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releasesBefore } from "../fixtures/releases.ts";
import { freePorts } from "../lib/free-ports.ts";
import { eventually, Installation, type RunningNode } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const data = scratchDirectory("long-names");
const longKey = "Война и мир. ".repeat(39);

/** The keyed services of a release must not take the fallback of a request for a key. */
const program = (hasKeys: boolean): string => `
import { app, ref, Rejection, Service } from "maceken";
const longKey = ${JSON.stringify(longKey)};
const page = (node) => ref(node + "/page");
const outcomeOf = ({ code, message, remedy, certainlyDidNotRun }) => ({ code, message, remedy, certainlyDidNotRun });
export class Page extends Service {
  static readonly messages = { put: true, all: true, ask: true, give: true, refuse: true, keep: true, send: true };
  got = [];
  kept;
  put(value) { return this.got.push(typeof value === "string" ? value : "a ref"); }
  all() { return this.got; }
  give(node) { return [ref(node, longKey)]; }
  refuse(node) { throw new Rejection("moved", { to: ref(node, longKey) }); }
  keep() { this.kept = ref("absent", longKey); }
  send(node, how) {
    if (how === "to") ref(node, longKey).put("lost");
    else if (how === "with") page(node).put(ref(node, longKey));
    else page(node).put(how);
  }
  async ask(node, how) {
    try {
      if (how === "to") return await ref(node, longKey).put("to");
      if (how === "with") return await page(node).put({ deep: [ref(node, longKey)] });
      if (how === "from") return await ref(this.turn.self.node, longKey).ask(node, "put");
      return await page(node)[how](node);
    } catch (error) {
      return outcomeOf(error);
    }
  }
}
export default app({ version: 1 }).${hasKeys ? "keyed(" : 'service("page", '}() => new Page());
`;

function install(...args: ConstructorParameters<typeof Installation>): Installation {
  const installed = new Installation(...args);
  writeFileSync(join(installed.directory, "plain.ts"), program(false));
  writeFileSync(join(installed.directory, "keyed.ts"), program(true));
  return installed;
}

const newest = install("newest", "0.1.0");
const call = async (node: RunningNode, method: string, ...args: unknown[]): Promise<any> =>
  (await node.post(`page/${method}`, args)).body;
const upgradeAdvice = /more than 128 characters.*upgrade the receiver to MaceKen 0\.4\.0/;

for (const release of releasesBefore("0.4.0")) {
  const { version } = release;
  const installed = install(release, "0.1.0");
  const file = version === "0.1.0" ? "plain.ts" : "keyed.ts";

  test(`long names are refused towards a node of ${version}, until it is upgraded`, async () => {
    const [port] = (await freePorts(1)) as [number];
    const listens = ["--listen", `127.0.0.1:${port}`, "--peer", "young", "--accept", "any"];
    const startOld = (build: Installation) => build.node(file, "old", join(data, `old ${version}`), ...listens);
    const old = await startOld(installed);
    const young = await newest.node(
      "keyed.ts",
      "young",
      join(data, `young ${version}`),
      "--peer",
      `old=127.0.0.1:${port}`,
    );

    for (const how of ["to", "with"]) {
      const { code, message, remedy, certainlyDidNotRun } = await call(young, "ask", "old", how);
      assert.deepEqual([code, certainlyDidNotRun], ["MK_PEER_TOO_OLD", true], message);
      assert.match(message, upgradeAdvice);
      assert.match(remedy, /Upgrade the older node/);
      await call(young, "send", "old", how);
    }
    const warnings = (): number =>
      young.process.stderr.split("\n").filter((line) => /old: put failed/.test(line) && upgradeAdvice.test(line))
        .length;
    await eventually("a warning for a send", async () => warnings() > 0);
    assert.equal(await call(young, "ask", "old", "from"), 1);
    for (const method of ["give", "refuse"]) {
      const { message, certainlyDidNotRun } = await call(old, "ask", "young", method);
      assert.match(message, /^MK_PEER_TOO_OLD: the answer has a name/);
      assert.equal(certainlyDidNotRun, false);
    }
    assert.deepEqual(await call(old, "all"), ["old"]);
    assert.doesNotMatch(old.process.stderr, /MK_FRAME_MALFORMED|cannot be read/);

    // The release still opens its own data. A message that waits for it during its upgrade arrives whole.
    await old.kill();
    await (await startOld(installed)).kill();
    await call(young, "send", "old", "with");
    await call(young, "send", "old", "last");
    const upgraded = await startOld(newest);
    await eventually("the messages", async () => (await call(upgraded, "all")).length === 3);
    assert.deepEqual(await call(upgraded, "all"), ["old", "a ref", "last"]);
    await Promise.all([upgraded.kill(), young.kill()]);
  });

  if (version === "0.3.0")
    for (const [what, method, ...args] of [
      ["a ref in a field", "keep"],
      ["a message to it in an outbox", "send", "absent", "to"],
      ["a ref in a message in an outbox", "send", "absent", "with"],
    ] as const)
      test(`${version} opens data until they have a long name: ${what}`, async () => {
        const directory = join(data, what);
        const start = (build: Installation) => build.node(file, "shop", directory);
        const before = await start(newest);
        await before.post("ann%40example.org/put", ["short"]);
        await call(before, "send", "absent", "short");
        await before.kill();
        const old = await start(installed);
        assert.deepEqual((await old.post("ann%40example.org/all", [])).body, ["short"]);
        await old.kill();
        const node = await start(newest);
        await call(node, method, ...args);
        // The backup of a running node begins with a new snapshot, which must name the format too.
        const backup = `${directory} backup`;
        assert.equal((await newest.start("backup", directory, backup).ended).code, 0);
        await node.kill();
        const refusal = /MK_DIRECTORY_FORMAT.*records of format 5, which is newer/;
        await assert.rejects(start(installed), refusal);
        const inspected = installed.start("inspect", backup, "--json");
        await inspected.ended;
        assert.match(inspected.stdout + inspected.stderr, refusal);
      });
}
