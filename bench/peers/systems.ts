/** How the systems with a counter and messages are started and ended. Their programs are in systems/. */
import { copyFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePort } from "../../test/lib/free-ports.ts";
import { Child } from "../lib/child.ts";
import type { HttpRequest, RunningSystem } from "../lib/http-driver.ts";
import { ownInstallation } from "../lib/installation.ts";
import type { Contender } from "./rounds.ts";
import {
  packageVersion,
  postgresVersion,
  restateVersion,
  type Server,
  startPostgres,
  startRestate,
  startServer,
} from "./servers.ts";

export interface Running extends RunningSystem {
  /** The request that adds one to the counter. */
  readonly add: HttpRequest;
  begin(inFlight: number): Promise<unknown>;
  /** The messages that were handled so far. */
  turns(): Promise<number>;
}

export interface ServedProgram extends RunningSystem {
  readonly program: Child;
}

type System = Contender<Running>;

const require = createRequire(import.meta.url);
const plainLoader = new URL("../programs/plain-loader.mjs", import.meta.url).href;

/** Starts a program of systems/ without MaceKen's compiler. Its arguments are the ports of its server. */
export async function startProgram(server: Server, name: string, ...morePorts: number[]): Promise<ServedProgram> {
  const program = await Child.start({
    module: new URL(`systems/${name}.ts`, import.meta.url),
    args: [server.port, ...morePorts].map(String),
    plain: true,
    nodeArgs: ["--import", plainLoader],
    environment: { RESTATE_LOGGING: "ERROR" },
    startTimeoutMs: 120_000,
  });
  return {
    program,
    port: await program.call<number>("port"),
    pids: [program.pid, server.pid],
    async stop() {
      await program.kill();
      await server.stop();
    },
  };
}

function withCounter({ program, ...running }: ServedProgram, path = "/key0"): Running {
  return {
    ...running,
    add: { path, body: "" },
    begin: (inFlight) => program.call("begin", inFlight),
    turns: () => program.call("turns"),
  };
}

const maceken: System = {
  name: "MaceKen",
  async start(directory) {
    const start = (side: string, other: string, port: string | number): Promise<Child> =>
      Child.start({
        module: new URL("../nodes/peer.ts", import.meta.url),
        installation: ownInstallation(),
        args: [side, join(directory, side), other, String(port)],
      });
    const left = await start("left", "right", "-");
    const right = await start("right", "left", await left.call<number>("listening"));
    const both = [left, right];
    return {
      port: await left.call<number>("port"),
      pids: both.map(({ pid }) => pid),
      add: { path: "/counter/add", body: '["key0"]' },
      begin: (inFlight) => left.call("begin", inFlight),
      turns: async () =>
        (await Promise.all(both.map((side) => side.call<number>("turns")))).reduce((sum, turns) => sum + turns, 0),
      stop: async () => void (await Promise.all(both.map((side) => side.kill()))),
    };
  },
};

const restate: System = {
  name: "Restate",
  software: restateVersion,
  async start(directory) {
    const server = await startRestate(directory);
    return withCounter(await startProgram(server, "restate", server.ingress), "/counter/key0/add");
  },
};

const workerd: System = {
  name: "Durable Objects",
  software: () => `workerd ${packageVersion("workerd")}`,
  async start(directory) {
    const port = await freePort();
    const config = join(directory, "config.capnp");
    copyFileSync(fileURLToPath(new URL("systems/worker.js", import.meta.url)), join(directory, "worker.js"));
    writeFileSync(
      config,
      `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = (
      modules = [(name = "worker", esModule = embed "worker.js")],
      compatibilityDate = "2025-01-01",
      durableObjectNamespaces = [(className = "Counter", uniqueKey = "counter", enableSql = true), (className = "Player", uniqueKey = "player", enableSql = true)],
      durableObjectStorage = (localDisk = "disk"),
      bindings = [(name = "COUNTER", durableObjectNamespace = "Counter"), (name = "PLAYER", durableObjectNamespace = "Player")],
    )),
    (name = "disk", disk = (path = "${directory}", writable = true)),
  ],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")],
);
`,
    );
    // Without its install script, the package's command is a wrapper, which would not pass on a signal.
    const program = (require("workerd") as { readonly default: string }).default;
    const server = await startServer({ program, args: ["serve", config], port });
    const over = new AbortController();
    let turns = 0;
    const play = async (inFlight: number): Promise<void> => {
      while (!over.signal.aborted) {
        const answer = await fetch(`http://127.0.0.1:${port}/player/0/${inFlight}`, { signal: over.signal });
        const hits = Number(await answer.text());
        turns += hits;
      }
    };
    return {
      port,
      pids: [server.pid],
      add: { path: "/counter/key0", body: "" },
      async begin(inFlight) {
        void play(inFlight).catch(() => undefined);
      },
      turns: () => Promise.resolve(turns),
      async stop() {
        over.abort();
        await server.stop();
      },
    };
  },
};

export const systems: readonly System[] = [
  maceken,
  {
    name: "PostgreSQL",
    software: postgresVersion,
    start: async (directory) => withCounter(await startProgram(await startPostgres(directory), "outbox")),
  },
  restate,
  {
    name: "DBOS",
    software: () => `DBOS ${packageVersion("@dbos-inc/dbos-sdk")} for calls and messages`,
    start: async (directory) => withCounter(await startProgram(await startPostgres(directory), "dbos")),
  },
  workerd,
];
