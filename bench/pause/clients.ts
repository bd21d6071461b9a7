/** The requests of `npm run bench -- pause`, and a model of what the node must hold after them. */
import assert from "node:assert/strict";
import { randomInt, randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { HttpConnection, StatusError } from "../lib/http-connection.ts";

const parcelsPerDepot = 1_000;
const parcelsPerRequest = 25;
const retryMs = 10;

export interface Call {
  readonly path: string;
  readonly args?: readonly unknown[];
  /** The idempotency key of a write. */
  readonly key?: string;
}

/** Sends a request until it is answered. */
export type Send = <Answer>(call: Call) => Promise<Answer>;

const write = (path: string, ...args: unknown[]): Call => ({ path, args, key: randomUUID() });
const depotOf = (id: number): string => `/depots/d${Math.floor(id / parcelsPerDepot)}`;
const pathOf = (id: number): string => `${depotOf(id)}/parcels/${id}`;

export class Clients {
  port = 0;
  /** By parcel. Each request is repeated until it is answered, so it counts from the moment when it is drawn. */
  readonly #scans: Uint32Array;
  #scanned: number[] = [];

  constructor(parcels: number) {
    this.#scans = new Uint32Array(parcels);
  }

  /** Runs `work` in several clients at once. Each has a connection of its own. */
  async run(count: number, work: (send: Send) => Promise<void>): Promise<void> {
    await Promise.all(Array.from({ length: count }, () => this.#runOne(work)));
  }

  async #runOne(work: (send: Send) => Promise<void>): Promise<void> {
    let connection: HttpConnection | undefined;
    await work(async ({ path, args = [], key }) => {
      for (;;) {
        try {
          if (connection?.isOpen !== true) connection = await HttpConnection.open(this.port);
          return JSON.parse(await connection.post(path, key, JSON.stringify(args)));
        } catch (error) {
          if (error instanceof StatusError && error.status !== 503) throw error;
        }
        await delay(retryMs);
      }
    });
    connection?.close();
  }

  /** The number of the first parcel of each depot. */
  *#depots(): Iterable<number> {
    for (let first = 0; first < this.#scans.length; first += parcelsPerDepot) yield first;
  }

  fill(): Promise<void> {
    const depots = this.#depots();
    return this.run(4, async (send) => {
      for (const first of depots) {
        const end = Math.min(first + parcelsPerDepot, this.#scans.length);
        await send(write(`${depotOf(first)}/open`));
        for (let id = first; id < end; id += parcelsPerRequest)
          await send(write(`${depotOf(id)}/receive`, id, Math.min(id + parcelsPerRequest, end)));
      }
    });
  }

  /** Of twenty requests, two read a page, four read a parcel, one sets a timer, and the others change a parcel and a row. */
  draw(): Call {
    const id = randomInt(this.#scans.length);
    const lot = randomInt(20);
    if (lot < 2) return { path: `${depotOf(id)}/latest`, args: [randomInt(3)] };
    if (lot < 6) return { path: `${pathOf(id)}/track` };
    if (lot === 6) return write(`${pathOf(id)}/hold`);
    this.#scans[id]!++;
    this.#scanned.push(id);
    return write(`${pathOf(id)}/scan`, `Passed the gate with the seal ${randomUUID()}`);
  }

  /** Sends requests at full speed. */
  work(requests: number): Promise<void> {
    let sent = 0;
    return this.run(16, async (send) => {
      while (sent < requests) {
        sent++;
        await send(this.draw());
      }
    });
  }

  /** Compares the parcels that were written last, and the counts of their depots' lists, with the model. */
  verify(version: number): Promise<void> {
    const latest = this.#scanned.slice(-300).values();
    this.#scanned = [];
    return this.run(4, async (send) => {
      for (const id of latest) {
        const { scans, format } = await send<Record<string, number>>({ path: `${pathOf(id)}/track` });
        assert.deepEqual({ scans, format }, { scans: this.#scans[id], format: version }, pathOf(id));
        const first = id - (id % parcelsPerDepot);
        const stages = [0, 0, 0];
        for (const count of this.#scans.subarray(first, first + parcelsPerDepot)) stages[count % 3]!++;
        assert.deepEqual(await send({ path: `${depotOf(id)}/stages` }), stages, depotOf(id));
      }
    });
  }
}
