/**
 * Goal: the files in docs/deploy are right: a new version takes over from the last one, systemd finds its unit closed to what a
 * node does not need, and Kubernetes' types take the manifests. Method: a systemd that the test starts, PM2 if it is in $PATH, the published types.
 * Docker and Kubernetes do not run here.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseAllDocuments } from "yaml";
import { servicesModule } from "../lib/harness.ts";
import { repository, typeCheck, writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { firstScript } from "../lib/services.ts";
import { createPair, findPostgres } from "../lib/postgres.ts";
import { noSystemd, SystemdMachine } from "../lib/systemd-machine.ts";
import { until } from "../lib/until.ts";

const textOf = (name: string): string => readDocument(`docs/deploy/${name}`);
/** The shell function in the comments of a recipe, followed by a deployment. */
function deployScript(name: string, from: number, to: number): string {
  const commands = textOf(name).replace(/^(?:#|\/\/) {3}/gm, "");
  return `${/^\w+\(\) \{[^]*?^\}$/m.exec(commands)![0]}\ndeploy ${from} ${to}`;
}
/** What the unit needs in addition when the log is in PostgreSQL. */
const withLog = textOf("log.conf");
const scratch = scratchDirectory("deploying");

const run = (command: string, ...args: string[]) => spawnSync(command, args, { encoding: "utf8", cwd: scratch });
const missing = (command: string): string | false =>
  spawnSync(command, ["--version"]).error === undefined ? false : `${command} is not installed`;

test("systemd takes the unit, and finds little that it leaves open", { skip: missing("systemd-analyze") }, () => {
  const unit = join(scratch, "bank@.service");
  const here = (text: string): string => text.replaceAll("/srv/bank/%i/node_modules/.bin/maceken", process.execPath);
  const verify = (more: Record<string, string>): unknown => {
    writeFiles(scratch, { "bank@.service": here(textOf("bank@.service")), ...more });
    const { status, stdout, stderr } = run("systemd-analyze", "verify", unit);
    return [status, stdout, stderr];
  };
  assert.deepEqual(verify({}), [0, "", ""]);
  const log = "bank@.service.d/log.conf";
  assert.match(
    String(verify({ [log]: here(withLog).replace("Environment=", "Environ=") })),
    /log\.conf:\d+: Unknown key/,
  );
  assert.deepEqual(verify({ [log]: here(withLog) }), [0, "", ""]);
  // In tenths: below 5 is "OK", and 9.6 is what a unit without any of it has.
  const { status: closed, stdout: report } = run(
    "systemd-analyze",
    "security",
    "--offline=true",
    "--threshold=20",
    unit,
  );
  assert.equal(closed, 0, report);
});

/** A folder for each version, as the recipes want it. */
function makeVersion(parent: string, version: number, maceken = repository): string {
  const folder = join(parent, String(version));
  mkdirSync(join(folder, "node_modules/.bin"), { recursive: true });
  symlinkSync(maceken, join(folder, "node_modules/maceken"));
  symlinkSync("../maceken/dist/bundle/maceken.js", join(folder, "node_modules/.bin/maceken"));
  writeFiles(folder, {
    "package.json": JSON.stringify({ name: "shop", type: "module", version: `${version}.0.0` }),
    "services.ts": servicesModule,
    "bank.ts": `import { appOf, script, Scripted } from "./services.ts";
script(() => ${version});
export default appOf({ bank: Scripted }, ${version});\n`,
  });
  return folder;
}

async function versionAt(port: number): Promise<unknown> {
  const options = { method: "POST", headers: { "content-type": "application/json" }, body: `[${firstScript}]` };
  return fetch(`http://127.0.0.1:${port}/bank/run`, options).then(
    (response) => response.json(),
    () => undefined,
  );
}

function serves(port: number, version: number): Promise<void> {
  return until(`version ${version}`, async () => (await versionAt(port)) === version);
}

function makeMachine(folder: string, versions: readonly number[], units: Record<string, string>): SystemdMachine {
  for (const version of versions) makeVersion(join(folder, "bank"), version, "/srv/maceken");
  writeFiles(join(folder, "units"), {
    ...units,
    "bank@.service.d/test.conf": "[Service]\nUser=nobody\nStandardOutput=append:/srv/log\nStandardError=inherit\n",
  });
  return new SystemdMachine(folder, repository);
}

test("under systemd, a version takes over from the last one, and one that does not load changes nothing", {
  skip: noSystemd(),
}, async () => {
  const [port] = (await freePorts(1)) as [number];
  const folder = join(scratch, "machine");
  const machine = makeMachine(folder, [6, 7, 8], {
    "bank@.service": textOf("bank@.service").replace("8080", String(port)),
  });
  writeFileSync(join(folder, "bank/7/bank.ts"), "throw new Error('a planted bug');");
  try {
    await machine.ready();
    const log = () => readFileSync(join(folder, "log"), "utf8");
    for (const [version, status, serving] of [
      [6, 0, 6],
      [7, 1, 6],
      [8, 0, 8],
    ]) {
      assert.equal(machine.run("systemctl", "start", `bank@${version}`).status, status, log());
      assert.equal(await versionAt(port), serving);
    }
    const { stdout } = machine.run("systemctl", "is-active", "bank@6", "bank@7", "bank@8");
    assert.equal(stdout, "inactive\nfailed\nactive\n");
    assert.doesNotMatch(log(), / warn /);
  } finally {
    await machine.stop();
  }
});

test("under systemd on two machines, one is the standby of the other, over kills and new versions", {
  skip: noSystemd() || (findPostgres() === undefined && "PostgreSQL is not installed"),
}, async () => {
  const servers = await createPair({ fsync: "off" });
  const ports = await freePorts(2);
  const machines = ports.map((port, i) => {
    const folder = join(scratch, `machine-${i}`);
    writeFiles(folder, { "bank.env": "PGPASSWORD=secret\n" });
    const unit = withLog
      .replaceAll("postgres://maceken@db1,db2,db3/app", servers.url)
      .replace("0.0.0.0:8080", String(port))
      .replace("=/etc/", "=/srv/");
    assert.ok(unit.includes(`--name bank --log ${servers.url} `), "the unit names the servers of this test");
    return makeMachine(folder, [7, 8], { "bank@.service": textOf("bank@.service"), "bank@.service.d/log.conf": unit });
  });
  const [one, other] = machines as [SystemdMachine, SystemdMachine];
  const statusAt = (port: number, path: string): Promise<number | undefined> =>
    fetch(`http://127.0.0.1:${port}${path}`).then(
      ({ status }) => status,
      () => undefined,
    );
  /** Resolves when this machine has the node in this version, and the other one is its standby. */
  const settled = async (owner: 0 | 1, version: number): Promise<void> => {
    await serves(ports[owner]!, version);
    await until("the standby", async () => (await statusAt(ports[1 - owner]!, "/readyz?standby")) === 200);
    assert.equal(await statusAt(ports[1 - owner]!, "/readyz"), 503);
  };
  const system = (machine: SystemdMachine, ...command: string[]): void => {
    const { status, stderr } = machine.run("systemctl", ...command);
    assert.equal(status, 0, stderr);
  };
  try {
    for (const machine of machines) await machine.ready();
    system(one, "start", "bank@7");
    await serves(ports[0]!, 7);
    system(other, "start", "bank@7");
    await settled(0, 7);
    system(one, "kill", "--signal=KILL", "bank@7");
    await settled(1, 7);
    for (const machine of [one, other]) {
      system(machine, "stop", "bank@7");
      system(machine, "start", "bank@8");
      if (machine === one) await serves(ports[0]!, 8);
    }
    await settled(0, 8);
  } finally {
    for (const machine of machines) await machine.stop();
    await Promise.all([servers.primary.remove(), servers.replica.remove()]);
  }
});

test("PM2 runs a version that takes over, keeps the last one if a version does not load, and restarts after a kill", {
  // Every command of PM2 starts its daemon.
  skip: run("/bin/sh", "-c", "command -v pm2").status !== 0 && "pm2 is not installed",
}, async () => {
  const [port] = (await freePorts(1)) as [number];
  const env = {
    ...process.env,
    PM2_HOME: join(scratch, "pm2"),
    PM2_DISCRETE_MODE: "true",
    PM2_DISABLE_VERSION_CHECK: "true",
    PM2_NO_INTERACTION: "true",
  };
  const pm2 = (...args: string[]): string => spawnSync("pm2", args, { encoding: "utf8", env }).stdout;
  try {
    for (const version of [7, 8, 9]) {
      const folder = makeVersion(scratch, version);
      const config = textOf("pm2.config.cjs").replace("8080", String(port)).replace("../data", "../pm2-data");
      writeFileSync(join(folder, "pm2.config.cjs"), config);
    }
    writeFileSync(join(scratch, "8/bank.ts"), "throw new Error('a planted bug');");
    pm2("start", join(scratch, "7/pm2.config.cjs"));
    await serves(port, 7);
    const deploy = (version: number): number | null =>
      spawnSync("/bin/sh", ["-c", deployScript("pm2.config.cjs", 7, version)], { env, cwd: scratch }).status;
    assert.deepEqual([deploy(8), await versionAt(port)], [1, 7]);
    assert.deepEqual([deploy(9), await versionAt(port)], [0, 9]);
    process.kill(Number(readFileSync(join(scratch, "pm2-data/maceken.owner"), "utf8")), "SIGKILL");
    await serves(port, 9);
    const list = JSON.parse(pm2("jlist")) as { name: string; pm2_env: { status: string; restart_time: number } }[];
    assert.deepEqual(
      list.map(({ name, pm2_env: { status, restart_time: restarts } }) => [name, status, restarts]),
      [
        ["bank 8", "stopped", 0],
        ["bank 9", "online", 1],
      ],
    );
  } finally {
    pm2("kill");
  }
});

test("the manifests are what Kubernetes' types ask for", () => {
  const manifests = ["statefulset.yaml", "deployment.yaml"]
    .flatMap((name) => parseAllDocuments(textOf(name)))
    .map((document) => document.toJS() as { apiVersion: string; kind: string });
  const lines = manifests.map(({ apiVersion, kind, ...rest }, i) => {
    const group = apiVersion.includes("/") ? apiVersion : `core/${apiVersion}`;
    const text = JSON.stringify({ apiVersion, kind, ...rest });
    return `import type { ${kind} as Kind${i} } from "kubernetes-types/${group}.js";\nexport const manifest${i}: Kind${i} = ${text};\n`;
  });
  assert.deepEqual(
    manifests.map(({ kind }) => kind),
    ["Service", "Service", "StatefulSet", "Deployment"],
  );
  const folder = scratchDirectory("manifests");
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(join(repository, "node_modules/kubernetes-types"), join(folder, "node_modules/kubernetes-types"));
  const wrong = lines[2]!.replace('"replicas"', '"replica"');
  writeFiles(folder, { "manifests.ts": lines.join(""), "wrong.ts": wrong, "package.json": '{ "type": "module" }' });
  const { output } = typeCheck(folder, ["manifests.ts", "wrong.ts"], {});
  assert.match(output, /^wrong\.ts\(2,\d+\): error TS2\d+: .*"replica".*\n$/);
});
