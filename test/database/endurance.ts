/**
 * `npm run campaign -- endurance`: nodes with their logs in PostgreSQL under what is rare and takes long: a database that is away for minutes, a crash with
 * 100,000 messages that wait, a snapshot of a large state while requests come, and two nodes that exchange messages and are both lost at once.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { quantile } from "../../bench/lib/statistics.ts";
import { call, Started } from "../lib/harness.ts";
import { campaignOptions } from "../lib/campaign-command.ts";
import { freePorts } from "../lib/free-ports.ts";
import { createPair } from "../lib/postgres.ts";
import { spawnPiped } from "../lib/started.ts";

const { only, minutes, messages, megabytes } = campaignOptions({
  command: "npm run campaign -- endurance",
  about: "Nodes with their logs in PostgreSQL under what is rare and takes long.",
  options: {
    only: { default: [] as readonly string[], help: "one trial: outage, backlog, snapshot or both; may be repeated" },
    minutes: { default: 5, help: "how long the database is away" },
    messages: { default: 100_000, help: "how many wait when the node is killed" },
    megabytes: { default: 1_000, help: "size of the state of which a snapshot is taken" },
  },
  again: "A trial that fails says what it expected.",
});

const root = fileURLToPath(new URL("../..", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "maceken-endurance-"));
mkdirSync(join(folder, "node_modules"));
symlinkSync(root, join(folder, "node_modules/maceken"));
writeFileSync(join(folder, "package.json"), '{ "name": "ledger", "type": "module" }');
writeFileSync(
  join(folder, "ledger.ts"),
  `import { app, ref, Service, type Messages } from "maceken";
export class Ledger extends Service {
  static readonly messages: Messages<Ledger> = { add: true, count: { readOnly: true }, has: { readOnly: true }, later: true, grow: true, pass: true };
  readonly seen = new Map<string, number>();
  readonly ballast: { text: string }[] = [];
  add(id: string) { this.seen.set(id, (this.seen.get(id) ?? 0) + 1); }
  count() { return this.seen.size; }
  has(ids: string[]) { return ids.filter((id) => this.seen.get(id) !== 1); }
  later(from: number, to: number) { for (let i = from; i < to; i++) this.turn.send(this.add, "later " + i); }
  grow(megabytes: number) { for (let i = 0; i < megabytes * 128; i++) this.ballast.push({ text: String(i % 10).repeat(2 ** 13) }); return this.ballast.length; }
  pass(to: string, id: string) { ref<Ledger>(to + "/ledger").add(id); }
}
export default app({ version: 1 }).service("ledger", () => new Ledger());
`,
);

const { primary, replica, url: log } = await createPair();
const nodes = new Set<Started>();
let machines = 0;

/** On the machine that was added last. */
function command(...args: string[]): Started {
  const env = { TMPDIR: join(folder, `machine-${machines}`), NODE_OPTIONS: "--max-old-space-size=6000" };
  return new Started(spawnPiped([process.execPath, join(root, "dist/bundle/main.js"), ...args], { cwd: folder, env }));
}

/** On a machine of its own. */
function start(name: string, ...more: string[]): Started {
  mkdirSync(join(folder, `machine-${++machines}`));
  const http = more.includes("--http") ? [] : ["--http", "0"];
  const started = command("run", "ledger.ts", "--name", name, "--log", log, ...http, ...more);
  nodes.add(started);
  void started.ended.then(() => nodes.delete(started));
  return started;
}

/** Repeats a request until it is answered; one that got no answer may have run, so it has a key of its own. */
async function ask(url: string, path: string, ...args: unknown[]): Promise<unknown> {
  for (;;) {
    const { status, body } = await call(url, path, ...args).catch(() => ({ status: 503, body: null }));
    if (status === 200) return body;
    if (status !== 503) throw new Error(JSON.stringify(body));
    await delay(50);
  }
}

interface Load {
  readonly answered: string[];
  readonly timesMs: number[];
  stop(): Promise<void>;
}

/** Clients that add one entry after the other, each with a name of its own, and never repeat one. */
function drive(url: string, clients: number, name: string): Load {
  const load = { answered: [] as string[], timesMs: [] as number[] };
  let isOver = false;
  const lanes = Array.from({ length: clients }, async (_, client) => {
    for (let at = 0; !isOver; at++) {
      const id = `${name} ${client} ${at}`;
      const begunMs = performance.now();
      const status = await call(url, "/ledger/add", id).then(
        (answer) => answer.status,
        () => 0,
      );
      load.timesMs.push(performance.now() - begunMs);
      if (status === 200) load.answered.push(id);
      else await delay(100);
    }
  });
  return {
    ...load,
    async stop() {
      isOver = true;
      await Promise.all(lanes);
    },
  };
}

const memoryMb = ({ child }: Started): number =>
  Math.round(Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8"))![1]) / 1024);

/** What was answered is there, once. */
async function audit(url: string, answered: readonly string[]): Promise<string> {
  const wrong = (await ask(url, "/ledger/has", answered)) as string[];
  if (wrong.length > 0) throw new Error(`${wrong.length} of ${answered.length} are lost or there twice: ${wrong[0]}`);
  return `all ${answered.length} answered requests are there once`;
}

function demand(isFine: boolean, what: string): void {
  if (!isFine) throw new Error(what);
}

const trials: Readonly<Record<string, () => Promise<string>>> = {
  async outage() {
    const node = start("outage");
    const url = await node.url();
    const load = drive(url, 50, "outage");
    await delay(3_000);
    const before = memoryMb(node);
    primary.signal("SIGSTOP");
    await delay(4_000);
    let most = 0;
    for (const until = performance.now() + minutes * 60_000 - 4_000; performance.now() < until; await delay(1_000)) {
      most = Math.max(most, memoryMb(node));
      demand((await fetch(`${url}/readyz`)).status === 503, "/readyz says ready while the database is away");
    }
    primary.signal("SIGCONT");
    const backMs = performance.now();
    await ask(url, "/ledger/add", "first");
    const tookMs = performance.now() - backMs;
    await delay(1_000);
    await load.stop();
    demand(most < before + 100, `the node grew from ${before} to ${most} MB`);
    return `answers ${Math.round(tookMs)} ms after the database; memory ${before} MB before and at most ${most} MB meanwhile; ${await audit(url, load.answered)}`;
  },

  async backlog() {
    const node = start("backlog");
    const url = await node.url();
    // They wait for the disk's turn one by one, so that nearly all are there when the process ends.
    const parts = 100;
    const size = Math.ceil(messages / parts);
    for (let from = 0; from < messages; from += size)
      void call(url, "/ledger/later", from, from + size).catch(() => {});
    while (!((await ask(url, "/ledger/count")) as number)) await delay(1);
    await node.kill("SIGKILL");
    const begunMs = performance.now();
    const next = start("backlog");
    const again = await next.url();
    const readyMs = performance.now() - begunMs;
    const first = (await ask(again, "/ledger/count")) as number;
    let count = first;
    for (let last = -1; count > last || count < messages / 2; await delay(200)) {
      last = count;
      count = (await ask(again, "/ledger/count")) as number;
    }
    const tookMs = performance.now() - begunMs;
    const line = `${first} were done when the node was ready after ${Math.round(readyMs)} ms, and all ${count} after ${Math.round(tookMs)} ms`;
    demand(tookMs < 10_000, line);
    return line;
  },

  async snapshot() {
    const node = start("snapshot");
    const url = await node.url();
    for (let done = 0; done < megabytes; done += 10) await ask(url, "/ledger/grow", 10);
    // Until the snapshots of this growth are over.
    await delay(30_000);
    const quiet = drive(url, 20, "quiet");
    await delay(10_000);
    await quiet.stop();
    const busy = drive(url, 20, "busy");
    const backup = command("backup", "snapshot", join(folder, "backup"), "--log", log);
    const { code, stderr } = await backup.ended;
    await busy.stop();
    demand(code === 0, stderr);
    const [p99, during] = [quantile(quiet.timesMs, 0.99), quantile(busy.timesMs, 0.99)];
    const line = `p99 of requests ${p99.toFixed(1)} ms without a snapshot and ${during.toFixed(1)} ms with one; the longest took ${Math.round(Math.max(...busy.timesMs))} ms`;
    demand(during <= 2 * p99, line);
    return line;
  },

  async both() {
    const [one, two, http] = (await freePorts(3)) as [number, number, number];
    const side = (name: string, own: number, other: string, port: number, ...more: string[]): Started =>
      start(name, "--listen", `127.0.0.1:${own}`, "--peer", `${other}=127.0.0.1:${port}`, ...more);
    const sides = (): [Started, Started] => [
      side("left", one, "right", two, "--http", String(http)),
      side("right", two, "left", one),
    ];
    const first = sides();
    const left = await first[0].url();
    await first[1].url();
    const standbys = sides();
    for (const standby of standbys) await standby.until(/this process is a standby/, "stderr");
    const ids: string[] = [];
    let isOver = false;
    const sending = (async () => {
      for (let at = 0; !isOver; at++) {
        const id = `passed ${at}`;
        if ((await call(left, "/ledger/pass", "right", id).catch(() => ({ status: 0 }))).status === 200) ids.push(id);
      }
    })();
    await delay(2_000);
    const killedMs = performance.now();
    await Promise.all(first.map((node) => node.kill("SIGKILL")));
    const [, right] = await Promise.all(standbys.map((node) => node.url()));
    const tookMs = performance.now() - killedMs;
    await delay(2_000);
    isOver = true;
    await sending;
    while (((await ask(right!, "/ledger/has", ids)) as string[]).length > 0) {
      demand(performance.now() < killedMs + 60_000, "messages have not arrived after a minute");
      await delay(100);
    }
    return `both go on after ${Math.round(tookMs)} ms; ${await audit(right!, ids)}`;
  },
};

let failed = 0;
try {
  for (const [name, trial] of Object.entries(trials)) {
    if (only.length > 0 && !only.includes(name)) continue;
    const said = await trial().then(
      (line) => `ok      ${line}`,
      (error: Error) => {
        failed++;
        return `FAILED  ${error.message}\n${[...nodes].map(({ stderr }) => stderr.slice(-2_000)).join("\n")}`;
      },
    );
    console.log(`${name.padEnd(9)} ${said}`);
    await Promise.all([...nodes].map((node) => node.kill("SIGKILL")));
  }
} finally {
  await Promise.all([primary.remove(), replica.remove()]);
  rmSync(folder, { recursive: true });
}
process.exit(failed === 0 ? 0 : 1);
