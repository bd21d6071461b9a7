/**
 * From a kill to the first answer. A node with little state, started as users start it, with `maceken run`: from the start of its
 * process and from the moment that process is up (Node itself has started, nothing of the program is loaded). And how long
 * startNode takes until a node of 10^5 objects has them again.
 */
import { spawn } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync } from "node:fs";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { freePort } from "../../test/lib/free-ports.ts";
import { installedProject, packInto } from "../../test/lib/consumer-project.ts";
import { pause, type Case, type CaseContext } from "../lib/case.ts";
import { Child } from "../lib/child.ts";
import { figure } from "../lib/figure.ts";
import { firstAnswer } from "../lib/first-answer.ts";
import { summarise } from "../lib/statistics.ts";

const shelf = new URL("../nodes/shelf.ts", import.meta.url);
const notes = fileURLToPath(new URL("../nodes/note-app.ts", import.meta.url));
const bareServer = fileURLToPath(new URL("../programs/bare-server.mjs", import.meta.url));
const littleItems = 100;
const manyItems = 50_000;
const sync = "fdatasync a group";
const mustFromUpMs = 100;
/** A node writes its code cache a second after its start. */
const untilCachedMs = 1_300;

interface Restart {
  readonly fromSpawnMs: number;
  /** Of this, until the process was up. */
  readonly bootMs: number;
  /** Until the command said that the node is ready. */
  readonly readyMs: number;
}

interface Program {
  readonly cwd: string;
  readonly args: readonly string[];
  readonly restarts: Restart[];
}

export const restartCase: Case = {
  name: "restart",
  title: "restart of a node with little state",
  async run(context) {
    const port = await freePort();
    const now = installed(join(context.directory, "now"), port);
    const bare: Program = { cwd: context.directory, args: [bareServer, String(port), `${littleItems}`], restarts: [] };
    // The birth and the first restart fill the caches, and do not count.
    await startAndKill(now, port, "fill");
    await startAndKill(now, port, "size", untilCachedMs);
    // In turns, because the machine's speed changes.
    for (let run = 0; run < context.runs * 2; run++) {
      context.progress(`restart ${run + 1}`);
      for (const program of [now, bare]) program.restarts.push(await startAndKill(program, port, "size"));
    }
    const fromUp = ({ restarts }: Program): number[] => restarts.map(({ fromSpawnMs, bootMs }) => fromSpawnMs - bootMs);
    const times = { unit: "ms", better: "lower", sync } as const;
    const floor = { what: "a bare node:http server", value: summarise(fromUp(bare)).median };
    return [
      figure(fromUp(now), {
        ...times,
        name: "restart.from-up",
        floor,
        must: { of: "value", bound: mustFromUpMs },
        note: "from the moment Node has started to the first HTTP answer",
      }),
      figure(
        now.restarts.map((run) => run.fromSpawnMs),
        { ...times, name: "restart.from-spawn" },
      ),
      figure(
        now.restarts.map((run) => run.bootMs),
        { ...times, name: "restart.boot", sync: "none", note: "Node alone, until its process is up" },
      ),
      figure(
        now.restarts.map((run) => run.readyMs - run.bootMs),
        { ...times, name: "restart.ready", note: "from the same moment until it prints that it is ready" },
      ),
    ];
  },
};

/** A project with the app and a package of MaceKen. */
function installed(folder: string, port: number): Program {
  const cwd = resolve(folder);
  mkdirSync(cwd);
  installedProject(cwd, packInto(cwd));
  cpSync(notes, join(cwd, "notes.ts"));
  const options = ["--name", "notes", "--data", "data", "--http", `127.0.0.1:${port}`, "--json"];
  return { cwd, args: ["node_modules/.bin/maceken", "run", "notes.ts", ...options], restarts: [] };
}

/** One run of a process: its start, the first answer, and SIGKILL. */
async function startAndKill(program: Program, port: number, message: "fill" | "size", stayMs = 20): Promise<Restart> {
  const spawnedAt = performance.now();
  const child = spawn(process.execPath, program.args, { cwd: program.cwd, stdio: ["ignore", "pipe", "inherit"] });
  const ended = new Promise((resolve) => child.once("exit", resolve));
  const ready = new Promise<{ ms: number; bootMs: number }>((resolve) =>
    createInterface(child.stdout).once("line", (line) => resolve(JSON.parse(line))),
  );
  try {
    const answer = await firstAnswer(port, `/notes/${message}`, message === "fill" ? `[${littleItems}]` : "[]");
    const fromSpawnMs = performance.now() - spawnedAt;
    if (message === "size" && answer !== String(littleItems))
      throw new Error(`the restarted node answered ${answer} instead of ${littleItems}`);
    const { ms, bootMs } = await ready;
    await pause(stayMs);
    return { fromSpawnMs, bootMs, readyMs: ms };
  } finally {
    child.kill("SIGKILL");
    await ended;
  }
}

export const recoveryCase: Case = {
  name: "recovery",
  title: `recovery of ${2 * manyItems} objects`,
  async run(context) {
    const figures = [];
    for (const snapshot of [false, true]) {
      const { data, http } = await fill(context, manyItems, snapshot);
      const times: number[] = [];
      for (let run = 0; run < context.runs; run++) {
        context.progress(`from the ${snapshot ? "snapshot" : "log"}, run ${run + 1}`);
        times.push(await restartShelf(data, http));
      }
      figures.push(
        figure(times, {
          name: `recovery-100k.${snapshot ? "snapshot" : "log"}`,
          unit: "ms",
          better: "lower",
          sync,
          note: "startNode",
        }),
      );
    }
    return figures;
  },
};

async function fill(context: CaseContext, items: number, snapshot: boolean): Promise<{ data: string; http: string }> {
  const data = mkdtempSync(join(context.directory, "shelf-"));
  const http = `127.0.0.1:${await freePort()}`;
  const child = await Child.start({ module: shelf, args: [data, http] });
  await child.call("fill", items);
  if (snapshot) await child.call("snapshot");
  await child.kill();
  return { data, http };
}

/** Milliseconds of startNode. */
async function restartShelf(data: string, http: string): Promise<number> {
  const child = await Child.start({ module: shelf, args: [data, http] });
  try {
    if ((await child.call<number>("size")) !== manyItems)
      throw new Error("the restarted node has not all of its objects");
    return await child.call<number>("startNodeMs");
  } finally {
    await child.kill();
  }
}
