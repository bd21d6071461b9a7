/** MaceKen as a system of the benchmark: app.ts under `maceken run`. */
import assert from "node:assert/strict";
import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { descendantsOf } from "../../test/lib/process-space.ts";
import type { Started } from "../../test/lib/started.ts";
import { until } from "../../test/lib/until.ts";
import { type HttpConnection, onConnections, StatusError } from "../lib/http-connection.ts";
import type { Installation } from "../lib/installation.ts";
import { fetchMetrics, type Metrics } from "../lib/metrics.ts";
import { processorMsOf } from "../lib/process-usage.ts";
import type { DistrictDump, OrderDump, Payment, WarehouseDump } from "./judge.ts";
import { type Batch, batchesOf, districtCount, oneTo, type Size, type Table } from "./population.ts";
import type { System } from "./system.ts";

export interface NodeOptions {
  readonly name: string;
  /** A new folder for its data. */
  readonly folder: string;
  readonly installation: Installation;
  readonly awakeMemory?: string | undefined;
  readonly isProfiled?: boolean;
  readonly hasSpare?: boolean;
}

/** A turn of 0.5.0 may change this many keys. */
const rowsPerLoad = 100;
const loadingConnections = 4;
/** A small `--awake-memory` limits the bytes of sleeping keys that a turn may load. */
const rowsPerDump = 100;
/** A dump reads this far beyond the counters, to find rows that should not exist. */
const rowsBeyond = 40;
/** A dump has the lists of the customers who placed each district's last orders. */
const listedCustomers = 20;
const maxRefusals = 100;

export class MaceKenSystem implements System {
  readonly name: string;
  port = 0;
  promotionMs: number | undefined;
  readonly #options: NodeOptions;
  #node: Started | undefined;

  constructor(options: NodeOptions) {
    this.name = options.name;
    this.#options = options;
    mkdirSync(options.folder, { recursive: true });
  }

  get pids(): number[] {
    return [this.#node!.child.pid!];
  }

  async start(): Promise<void> {
    if (this.promotionMs !== undefined) return;
    const { folder, installation, awakeMemory, isProfiled, hasSpare } = this.#options;
    const command = ["--max-old-space-size=4096", installation.command, "run"];
    const program = isProfiled ? "bench/tpcc/profiled-app.ts" : "bench/tpcc/app.ts";
    const flags = ["--name", "tpcc", "--data", join(folder, "data"), "--http", "127.0.0.1:0"];
    if (awakeMemory !== undefined) flags.push("--awake-memory", awakeMemory);
    if (hasSpare === true) flags.push("--spare");
    const node = installation.startNode([...command, program, ...flags]);
    this.#node = node;
    node.child.once("close", (code, signal) => {
      if (signal !== "SIGKILL") console.error(`${this.name} has ended with ${signal ?? code}:\n${node.stderr}`);
    });
    this.port = Number(new URL(await node.url()).port);
    if (hasSpare === true) await node.until(/a spare process is ready/, "stderr");
  }

  async load(size: Size): Promise<void> {
    const batches = batchesOf(size, rowsPerLoad);
    await onConnections(this.port, 1, async (connection) => {
      for (const w of oneTo(size.warehouses)) {
        const [, row] = (batches.next().value as Batch).rows[0]!;
        await warehouseOn(connection, w)("load", row);
      }
    });
    await onConnections(this.port, loadingConnections, async (connection) => {
      for (const { table, w, rows } of batches) await warehouseOn(connection, w)("loadRows", table, rows);
    });
  }

  async dump(size: Size): Promise<WarehouseDump[]> {
    const dump: WarehouseDump[] = [];
    await onConnections(this.port, 1, async (connection) => {
      for (const w of oneTo(size.warehouses)) dump.push(await dumpWarehouse(warehouseOn(connection, w), size));
    });
    return dump;
  }

  /** With a spare, this kills only the node's process, and waits until the spare is ready in its place. */
  async kill(): Promise<void> {
    if (this.#options.hasSpare !== true) return this.stop();
    const [node, spare] = descendantsOf(this.pids[0]!);
    const beforeMs = processorMsOf([spare!]);
    process.kill(node!, "SIGKILL");
    await this.#node!.until(/the spare process takes its place/, "stderr");
    await until(
      "the spare is ready",
      async () => (await fetch(`http://127.0.0.1:${this.port}/readyz`).catch(() => {}))?.ok,
    );
    this.promotionMs = processorMsOf([spare!]) - beforeMs;
  }

  async stop(): Promise<void> {
    if (this.#node === undefined || this.#node.exit !== undefined) return;
    const children = descendantsOf(this.pids[0]!);
    const ended = this.#node.kill("SIGKILL");
    for (const pid of children) process.kill(pid, "SIGKILL");
    await ended;
  }

  metrics(): Promise<Metrics> {
    return fetchMetrics(this.port);
  }

  /** Writes a profile of the main thread during `work`. This needs `isProfiled`, and works once after each start. */
  async profile(file: string, work: () => Promise<unknown>): Promise<void> {
    const node = this.#node!;
    node.child.kill("SIGWINCH");
    await node.until(/profile begun/);
    await work();
    node.child.kill("SIGWINCH");
    await node.until(/profile written/);
    copyFileSync(join(this.#options.installation.folder, "node.cpuprofile"), file);
  }
}

type Call = <T>(method: string, ...args: unknown[]) => Promise<T>;

/** Calls the methods of a warehouse, and repeats a call that an overloaded node has refused. */
function warehouseOn(connection: HttpConnection, w: number): Call {
  return async (method, ...args) => {
    for (let refusals = 0; ; refusals++) {
      try {
        return JSON.parse(await connection.post(`/warehouses/${w}/${method}`, undefined, JSON.stringify(args)));
      } catch (error) {
        const isRefused = error instanceof StatusError && error.status === 503;
        if (!isRefused || refusals === maxRefusals) throw error;
        await delay(200);
      }
    }
  };
}

async function dumpWarehouse(call: Call, size: Size): Promise<WarehouseDump> {
  const { ytd, histories } = await call<{ ytd: number; histories: number }>("dump");
  const districts: DistrictDump[] = [];
  for (const d of oneTo(districtCount)) districts.push(await dumpDistrict(call, size, d));
  const history = await dumpRows<Payment | null>(call, "history", oneTo(histories + rowsBeyond));
  return {
    ytd,
    districts,
    history: history.filter((payment) => payment !== null),
    stock: await dumpRows(call, "stock", oneTo(size.items)),
  };
}

async function dumpDistrict(call: Call, size: Size, d: number): Promise<DistrictDump> {
  const idsTo = (last: number): string[] => oneTo(last).map((number) => `${d}-${number}`);
  const [district] = await dumpRows<{ ytd: number; next: number }>(call, "district", [d]);
  const { ytd, next } = district!;
  const found = await dumpRows<OrderDump | null>(call, "orders", idsTo(next + rowsBeyond));
  const orders = new Map<number, OrderDump>();
  for (const [i, order] of found.entries()) if (order !== null) orders.set(i + 1, order);
  const ordersByCustomer: DistrictDump["ordersByCustomer"] = [];
  for (const { c } of [...orders.values()].slice(-listedCustomers))
    ordersByCustomer.push([c, await dumpList(call, d, c)]);
  return {
    ytd,
    next,
    customers: await dumpRows(call, "customer", idsTo(size.customers)),
    orders,
    newOrders: await dumpList(call, d, null),
    ordersByCustomer,
  };
}

/** A row that does not exist is null. */
async function dumpRows<T>(call: Call, table: Table, ids: readonly (number | string)[]): Promise<T[]> {
  const rows: T[] = [];
  for (let i = 0; i < ids.length; i += rowsPerDump)
    rows.push(...(await call<T[]>("dumpRows", table, ids.slice(i, i + rowsPerDump).map(String))));
  return rows;
}

/** The orders of a customer, or without one the undelivered orders of the district. */
async function dumpList(call: Call, d: number, c: number | null): Promise<number[]> {
  type Page = { rows: number[]; next?: string; count: number };
  let page = await call<Page>("dumpList", d, c, null);
  const rows = [...page.rows];
  while (page.next !== undefined) {
    page = await call<Page>("dumpList", d, c, page.next);
    rows.push(...page.rows);
  }
  assert.equal(page.count, rows.length, `a list of ${rows.length} rows has the count ${page.count}`);
  return rows;
}
