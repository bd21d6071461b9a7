/**
 * From `kill -9` to the next answer of a node with `--spare`: started by hand, as process 1 of a container, and under the unit of
 * docs/deploy. The last two need root on Linux, and are left out elsewhere.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync, symlinkSync } from "node:fs";
import { join, resolve } from "node:path";
import { freePort } from "../../test/lib/free-ports.ts";
import { repository, writeFiles } from "../../test/lib/consumer-project.ts";
import { asFirstProcess, descendantsOf, noProcessSpaces } from "../../test/lib/process-space.ts";
import { noSystemd, SystemdMachine } from "../../test/lib/systemd-machine.ts";
import { until } from "../../test/lib/until.ts";
import { type Case, type CaseContext, pause } from "../lib/case.ts";
import { type Figure, figure } from "../lib/figure.ts";
import { firstAnswer } from "../lib/first-answer.ts";

const notes = join(repository, "bench/nodes/note-app.ts");
const items = 100;
const must = { of: "value", bound: 70 } as const;

/** A parent with its children. It writes its notes to the file `log` in its folder. */
interface Supervised {
  /** The process that has the node now, as this machine numbers it. */
  owner(): number;
  stop(): Promise<unknown>;
}

type Start = (folder: string, port: number) => Promise<Supervised>;

export const spareCase: Case = {
  name: "spare",
  title: "from kill -9 to the next answer, with --spare",
  async run(context) {
    const ways: [name: string, start: Start][] = [["restart.spare", byHand([])]];
    if (!noProcessSpaces()) ways.push(["restart.spare-container", byHand(asFirstProcess)]);
    if (!noSystemd()) ways.push(["restart.spare-systemd", underSystemd]);
    const figures: Figure[] = [];
    for (const [name, start] of ways) {
      const times = await killAgainAndAgain(context, name, start);
      figures.push(figure(times, { name, unit: "ms", better: "lower", sync: "fdatasync a group", must }));
    }
    return figures;
  },
};

async function killAgainAndAgain(context: CaseContext, name: string, start: Start): Promise<number[]> {
  const folder = resolve(context.directory, name);
  writeFiles(folder, { log: "" });
  const log = (): string => readFileSync(join(folder, "log"), "utf8");
  const port = await freePort();
  const node = await start(folder, port);
  const times: number[] = [];
  try {
    await firstAnswer(port, "/notes/fill", `[${items}]`);
    while (times.length < context.runs * 2) {
      context.progress(`${name}, kill ${times.length + 1}`);
      await until("a spare process", () => log().split("a spare process is ready").length > times.length + 1, log);
      await pause(200);
      const owner = node.owner();
      const killedAt = performance.now();
      process.kill(owner, "SIGKILL");
      const answer = await firstAnswer(port, "/notes/size", "[]");
      times.push(performance.now() - killedAt);
      if (answer !== String(items)) throw new Error(`the spare process answered ${answer}`);
    }
    return times;
  } finally {
    await node.stop();
  }
}

/** `prefix`: a command that runs the rest of its arguments. */
function byHand(prefix: readonly string[]): Start {
  return async (folder, port) => {
    const data = join(folder, "data");
    const options = ["--name", "notes", "--data", data, "--http", `127.0.0.1:${port}`, "--spare"];
    const [command, ...args] = [...prefix, process.execPath, join(repository, "dist/bundle/maceken.js")];
    const log = openSync(join(folder, "log"), "a");
    const started = spawn(command!, [...args, "run", notes, ...options], { stdio: ["ignore", "ignore", log] });
    closeSync(log);
    const ended = once(started, "exit");
    return {
      owner: () =>
        prefix.length > 0
          ? oldestChildBelow(started.pid!)
          : Number.parseInt(readFileSync(join(data, "maceken.owner"), "utf8"), 10),
      stop() {
        started.kill(prefix.length > 0 ? "SIGKILL" : "SIGTERM");
        return ended;
      },
    };
  };
}

async function underSystemd(folder: string, port: number): Promise<Supervised> {
  const unit = readFileSync(join(repository, "docs/deploy/bank@.service"), "utf8");
  writeFiles(folder, {
    "bank/1/package.json": '{ "name": "bank", "type": "module" }',
    "bank/1/bank.ts": readFileSync(notes, "utf8"),
    "units/bank@.service": unit.replace("8080", String(port)),
    "units/bank@.service.d/bench.conf":
      "[Service]\nUser=nobody\nEnvironment=BANK_OPTIONS=--spare\nStandardOutput=append:/srv/log\nStandardError=inherit\n",
  });
  const modules = join(folder, "bank/1/node_modules");
  mkdirSync(join(modules, ".bin"), { recursive: true });
  symlinkSync("/srv/maceken", join(modules, "maceken"));
  symlinkSync("../maceken/dist/bundle/maceken.js", join(modules, ".bin/maceken"));
  mkdirSync(join(folder, "state"));
  const machine = new SystemdMachine(folder, repository);
  await machine.ready();
  // That machine has /var/lib in memory, where a sync would cost nothing.
  for (const command of ["mount --bind /srv/state /var/lib", "systemctl start bank@1"]) {
    const { status, stderr } = machine.run(...command.split(" "));
    if (status === 0) continue;
    await machine.stop();
    throw new Error(`${command}: ${stderr}${readFileSync(join(folder, "log"), "utf8")}`);
  }
  return { owner: () => oldestChildBelow(machine.pid), stop: () => machine.stop() };
}

/** The younger one is the spare. */
function oldestChildBelow(pid: number): number {
  return descendantsOf(pid).find((each) => readFileSync(`/proc/${each}/cmdline`, "utf8").includes("part-entry.js"))!;
}
