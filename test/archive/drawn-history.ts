/**
 * Draws a history for a real node with an archive: documents that are written, erased, and wait for timers, events and a peer.
 * They sleep whenever the node is idle. The node runs several times, with its clock some hours back, so that it archives
 * snapshots and removes expired turns. The model of the documents is plain data, and uses nothing of the product.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { call, type Folder, type Started } from "../lib/harness.ts";
import type { Random } from "../lib/random.ts";
import { until } from "../lib/until.ts";

const program = `import { app, list, ref, Service, type Messages } from "maceken";
export class Doc extends Service {
  static readonly messages: Messages<Doc> = { write: { creates: true }, remind: true, ask: true, remove: true };
  static readonly lists = { all: list((doc: Doc) => ({ order: doc.id, row: doc.id }), { global: true }) };
  text = "";
  timers = 0;
  readonly id: string;
  constructor(id: string) { super(); this.id = id; }
  write(text: string) { this.text = text; }
  remind() { this.timers++; this.turn.schedule(this.write, "900 d", "too late"); }
  ask() { void this.wait(); }
  private async wait() { this.text += " asked"; this.text = await ref<any>("absent/desk").answer(); }
  remove() { this.turn.erase(); }
}
export default app({ version: 1 }).keyed("docs/:id", Doc);
`;

const clock = "const { now } = Date;\nDate.now = () => now() - Number(process.env.MINUTES_AGO) * 60_000;\n";

export interface Doc {
  readonly text: string;
  readonly timers: number;
}
export type Docs = Readonly<Record<string, Doc>>;

export interface History {
  /** The documents after each request, with a turn at which that request was over. In a node in parts, the turns mean nothing. */
  readonly steps: readonly { readonly turn: number; readonly docs: Docs }[];
}

export interface HistoryOptions {
  /** Has the project's directory, and starts `maceken` in it. */
  readonly directory: string;
  start(args: readonly string[], env: Record<string, string>): Started;
  /** Runs the commands that watch the node. */
  readonly folder: Folder;
  readonly archive: string;
  readonly runs: number;
  readonly parts: number;
}

const requestsPerRun = 14;
const ids = 12;
/** Retention is one hour, so each run archives a snapshot, and the earliest runs expire. */
const minutesBetweenRuns = 25;

/** Leaves the archive, and a backup of the last state in `backup` of the directory. */
export async function drawHistory(random: Random, options: HistoryOptions): Promise<History> {
  const { directory, start, folder, archive, runs, parts } = options;
  writeFileSync(join(directory, "docs.ts"), program);
  writeFileSync(join(directory, "clock.cjs"), clock);
  const data = join(directory, "data");
  const steps: History["steps"][number][] = [{ turn: 0, docs: {} }];
  const json = async (...args: string[]): Promise<any> => JSON.parse((await folder.ask(...args, "--json")).stdout);
  for (let run = 1; run <= runs; run++) {
    const env = {
      NODE_ENV: "development",
      NODE_OPTIONS: `--require ${JSON.stringify(join(directory, "clock.cjs"))}`,
      MINUTES_AGO: String((runs - run) * minutesBetweenRuns),
    };
    const place = ["--data", data, "--parts", String(parts), "--archive", archive, "--keep-archive", "1 h"];
    const node = start(["run", "docs.ts", "--name", "shop", "--http", "0", "--peer", "absent", ...place], env);
    const url = await node.url();
    const snapshotsOf = async (): Promise<number> => (await json("archive", archive)).stretches.length;
    for (let left = requestsPerRun; left > 0; left--) {
      const docs = { ...steps.at(-1)!.docs };
      const id = `d${random.below(ids)}`;
      const doc = docs[id];
      const action = doc === undefined ? "write" : random.from(["write", "write", "remind", "ask", "remove"]);
      // Some values are longer than a block, and are stored outside of it.
      const text = `${run}.${left} `.repeat(random.from([1, 40, 1_200]));
      if (action === "write") docs[id] = { text, timers: doc?.timers ?? 0 };
      else if (action === "remind") docs[id] = { text: doc!.text, timers: doc!.timers + 1 };
      else if (action === "ask") docs[id] = { ...doc!, text: `${doc!.text} asked` };
      else delete docs[id];
      // A part that is still starting refuses the request.
      await until(`${id}.${action} runs`, async () => {
        const { status, body } = await call(url, `/docs/${id}/${action}`, ...(action === "write" ? [text] : []));
        assert.ok(status === 200 || body.code === "MK_HELD_BACK", JSON.stringify(body));
        return status === 200;
      });
      const metrics = await (await fetch(`${url}/metrics`)).text();
      steps.push({ turn: Number(/^maceken_turn_durable\S* (\d+)$/m.exec(metrics)![1]), docs });
      if (random.chance(4)) assert.equal((await start(["compact", data], {}).ended).code, 0);
      await delay(random.below(20));
    }
    // Only a line that is open gets the rest of the log when the node stops. A slow server may need longer than a stop waits.
    const leastTurn = archive.startsWith("s3:") ? steps.at(-1)!.turn : 1;
    await until("the archive has begun", async () => {
      const turns = [...(await (await fetch(`${url}/metrics`)).text()).matchAll(/^maceken_archive_turn\S* (\d+)$/gm)];
      return turns.length > 0 && turns.every(([, turn]) => Number(turn) >= leastTurn);
    });
    if (run === 1 && parts > 1) await until("all parts are archived", async () => (await snapshotsOf()) === parts);
    assert.equal((await node.kill("SIGTERM")).code, 0, node.stderr);
  }
  assert.equal((await start(["backup", data, join(directory, "backup")], {}).ended).code, 0);
  return { steps };
}
