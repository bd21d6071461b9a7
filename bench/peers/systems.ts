/** How each system is started, what is asked of it over HTTP, and how it is ended. What runs in it is in systems/. */
import { copyFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePort } from "../../test/lib/free-ports.ts";
import { Child } from "../lib/child.ts";
import { copyOrders } from "./copy-objects.ts";
import { startPostgres, startRedis, startRestate, startServer, type Server } from "./servers.ts";

export interface Started {
  readonly port: number;
  /** The processes that were started for the system. They may have children. */
  readonly pids: readonly number[];
  stop(): Promise<void>;
}

export interface Running extends Started {
  /** Of a request that adds one; `{key}` stands for the counter's name, here and in the body. */
  readonly path: string;
  readonly body: string;
  begin(pairs: number, inFlight: number): Promise<unknown>;
  /** So far. */
  turns(): Promise<number>;
}

export interface System {
  readonly name: string;
  readonly title: string;
  start(directory: string, pairs: number): Promise<Running>;
}

export interface RunningOrders extends Started {
  /** The path of an order, with `{key}` for its name. `/place` or `/revise` follows it. */
  readonly path: string;
  /** The body of a request with these arguments, of which there is at most one. */
  bodyOf(args: readonly unknown[]): string;
  /** Makes all orders without a request for each, if that would take too long. */
  placeAll?(count: number, content: unknown): Promise<void>;
  /** How many orders are only on disk, if the system reports that. */
  countAsleep?(): Promise<number>;
}

/** A system in the workload of orders. */
export interface OrderSystem extends Pick<System, "name" | "title"> {
  start(directory: string): Promise<RunningOrders>;
}

const require = createRequire(import.meta.url);
const plainLoader = new URL("../programs/plain-loader.mjs", import.meta.url).href;

/** A program of systems/, without MaceKen's compiler. */
export function startProgram(name: string, args: readonly (string | number)[]): Promise<Child> {
  return Child.start({
    module: new URL(`systems/${name}.ts`, import.meta.url),
    args: args.map(String),
    plain: true,
    nodeArgs: ["--import", plainLoader],
    environment: { RESTATE_LOGGING: "ERROR" },
  });
}

async function overProgram(
  program: Child,
  servers: readonly Server[],
  request: Pick<Running, "path" | "body">,
): Promise<Running> {
  return {
    ...request,
    port: await program.call<number>("port"),
    pids: [program.pid, ...servers.map(({ pid }) => pid)],
    begin: (pairs, inFlight) => program.call("begin", { pairs, inFlight }),
    turns: () => program.call("turns"),
    async stop() {
      await program.kill();
      for (const server of servers) await server.stop();
    },
  };
}

/** A server and a program that uses it; the server ends when the program does not start. */
async function withServer(
  server: Server,
  name: string,
  args: readonly (string | number)[],
  request: Pick<Running, "path" | "body"> = { path: "/{key}", body: "" },
): Promise<Running> {
  try {
    return await overProgram(await startProgram(name, args), [server], request);
  } catch (error) {
    await server.stop();
    throw error;
  }
}

const maceken: System = {
  name: "maceken",
  title: "MaceKen",
  async start(directory, pairs) {
    const start = (side: string, other: string, port: string | number): Promise<Child> =>
      Child.start({
        module: new URL("../nodes/peer.ts", import.meta.url),
        published: true,
        args: [side, join(directory, side), other, String(port), String(pairs)],
      });
    const left = await start("left", "right", "-");
    const right = await start("right", "left", await left.call<number>("listening"));
    const both = [left, right];
    return {
      port: await left.call<number>("port"),
      pids: both.map(({ pid }) => pid),
      path: "/counter/add",
      body: '["{key}"]',
      begin: (_, inFlight) => left.call("begin", inFlight),
      turns: async () =>
        (await Promise.all(both.map((side) => side.call<number>("turns")))).reduce((sum, turns) => sum + turns, 0),
      stop: async () => void (await Promise.all(both.map((side) => side.kill()))),
    };
  },
};

const restate: System = {
  name: "restate",
  title: "Restate, virtual objects",
  async start(directory) {
    const server = await startRestate(directory);
    return withServer(server, "restate", [server.ingress, server.port], { path: "/counter/{key}/add", body: "" });
  },
};

const workerd: System = {
  name: "workerd",
  title: "Durable Objects on workerd",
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
      durableObjectNamespaces = [(className = "Counter", uniqueKey = "counter", enableSql = true), (className = "Player", uniqueKey = "player", enableSql = true), (className = "Order", uniqueKey = "order", enableSql = true)],
      durableObjectStorage = (localDisk = "disk"),
      bindings = [(name = "COUNTER", durableObjectNamespace = "Counter"), (name = "PLAYER", durableObjectNamespace = "Player"), (name = "ORDER", durableObjectNamespace = "Order")],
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
    const play = async (pair: number, inFlight: number): Promise<void> => {
      while (!over.signal.aborted) {
        const answer = await fetch(`http://127.0.0.1:${port}/player/${pair}/${inFlight}`, { signal: over.signal });
        const hits = Number(await answer.text());
        turns += hits;
      }
    };
    return {
      port,
      pids: [server.pid],
      path: "/counter/{key}",
      body: "",
      async begin(pairs, inFlight) {
        for (let pair = 0; pair < pairs; pair++) void play(pair, inFlight).catch(() => undefined);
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
  restate,
  {
    name: "dbos",
    title: "DBOS on PostgreSQL",
    start: async (directory) => {
      const server = await startPostgres(directory);
      return withServer(server, "dbos", [server.port]);
    },
  },
  workerd,
  {
    name: "bullmq",
    title: "BullMQ on Redis (at least once)",
    start: async (directory) => {
      const server = await startRedis(directory);
      return withServer(server, "bullmq", [server.port]);
    },
  },
  {
    name: "outbox",
    title: "outbox on PostgreSQL",
    start: async (directory) => {
      const server = await startPostgres(directory);
      return withServer(server, "outbox", [server.port, "single"]);
    },
  },
  {
    name: "outbox-batched",
    title: "outbox, up to 200 a commit",
    start: async (directory) => {
      const server = await startPostgres(directory);
      return withServer(server, "outbox", [server.port, "batched"]);
    },
  },
];

/** The same as in `npm run bench -- sleep`. */
const heapMebibytes = 128;

function plainBodyOf(args: readonly unknown[]): string {
  return args.length === 0 ? "" : JSON.stringify(args[0]);
}

/** For a system whose program has orders beside its counters. */
function withOrders({ name, title, start }: System): OrderSystem {
  return {
    name,
    title,
    start: async (directory) => ({ ...(await start(directory, 0)), path: "/order/{key}", bodyOf: plainBodyOf }),
  };
}

export const orderSystems: readonly OrderSystem[] = [
  {
    name: "maceken",
    title: `MaceKen, heap of ${heapMebibytes} MiB`,
    async start(directory) {
      const node = await Child.start({
        module: new URL("../nodes/peer-orders.ts", import.meta.url),
        published: true,
        args: [join(directory, "shop")],
        nodeArgs: [`--max-old-space-size=${heapMebibytes}`, "--max-semi-space-size=16"],
      });
      return {
        port: await node.call<number>("port"),
        pids: [node.pid],
        path: "/orders/{key}",
        bodyOf: (args) => JSON.stringify(args),
        countAsleep: () => node.call("asleep"),
        stop: () => node.kill(),
      };
    },
  },
  withOrders(restate),
  {
    name: "rows",
    title: "rows in PostgreSQL",
    async start(directory) {
      const server = await startPostgres(directory);
      return { ...(await withServer(server, "rows", [server.port])), path: "/{key}", bodyOf: plainBodyOf };
    },
  },
  {
    ...withOrders(workerd),
    async start(directory) {
      const running = await withOrders(workerd).start(directory);
      return { ...running, placeAll: (count, content) => copyOrders(running.port, directory, count, content) };
    },
  },
];
