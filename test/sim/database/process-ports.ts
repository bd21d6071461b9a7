/**
 * The ports of a log in a database (src/database/ports.ts) for one simulated process: its clocks, its connections to the simulated servers, and
 * the text of its thread, which runs as it is. Whatever the process does here is an event of its own, so it ends with the process, and waits
 * while the process or its machine is suspended.
 */
import { compileFunction } from "node:vm";
import type { DatabaseClient, DatabasePorts } from "#maceken/database/ports.js";
import { pathIn } from "#maceken/log/disk/disk.js";
import { between, chance } from "#maceken/sim/time/choices.js";
import type { SimulatedProcess } from "#maceken/sim/machines/simulated-process.js";
import type { Timeline } from "#maceken/sim/time/timeline.js";
import type { Backend, Servers } from "./servers.ts";

type Query = { readonly text: string; readonly values?: readonly unknown[] };
type Result = Awaited<ReturnType<DatabaseClient["query"]>>;

const wayMs = [0.1, 1] as const;
const threadMs = 30;
/** What a process does when others have their turn. */
const othersMs = 50;

export class ProcessPorts {
  readonly ports: DatabasePorts;
  readonly process: SimulatedProcess;
  /** The word of the owner that this process is, once it has claimed the log. */
  owner = "";
  /** Whether the owner before had stopped cleanly when this process last tried to claim the log. */
  hasFoundStopped = false;
  /** How many of a thousand statements lose their connection. */
  lostPerMille = 0;
  readonly #servers: Servers;
  readonly #timeline: Timeline;
  /** What is on its way while there is no way; undefined while there is one. */
  #held: (() => void)[] | undefined;

  constructor(process: SimulatedProcess, servers: Servers, timeline: Timeline) {
    this.process = process;
    this.#servers = servers;
    this.#timeline = timeline;
    const { scheduler, clock, disk } = process;
    this.ports = {
      nowMs: () => clock.monotonicMs(),
      sharedMs: () => clock.monotonicMs(),
      wallMs: () => clock.wallMs(),
      after: (delayMs, action) => {
        const scheduled = scheduler.after(delayMs, action);
        return () => scheduler.cancel(scheduled);
      },
      delay: (delayMs) =>
        new Promise((resolve) =>
          scheduler.pause(delayMs === 0 ? between(timeline.choices, 0, othersMs, "others") : delayMs, resolve),
        ),
      client: ({ connectionString = "", application_name: application = "", connectionTimeoutMillis = 0 }) =>
        new Client(this, connectionString, application, connectionTimeoutMillis, () => true),
      thread: (program, data) => this.#thread(program, data as { readonly owner: string }),
      disk,
      clear(directory) {
        for (const name of disk.list(directory)) disk.unlink(pathIn(directory, name));
      },
    };
  }

  /** Nothing reaches the database or comes from there until `join`. Then what was sent arrives after all. */
  cut(): void {
    this.#held ??= [];
  }

  join(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const each of held) each();
  }

  /** One way. What a process has sent arrives even if it has died. */
  send(to: "server" | "process", action: () => void): void {
    const delayMs = between(this.#timeline.choices, ...wayMs, "way to the database");
    this.#timeline.after(delayMs, to === "server" ? undefined : this.process, () => {
      if (this.#held !== undefined) this.#held.push(() => this.send(to, action));
      else if (to === "server") action();
      else this.process.orFail(action);
    });
  }

  /** Whether nobody has taken over. The process itself may not know it yet. */
  get isOwner(): boolean {
    return this.#servers.isOwner(this.process.name, this.owner);
  }

  server(url: string) {
    return this.#servers.all.find(({ name }) => url.includes(`//${name}/`))!;
  }

  run(url: string, backend: Backend, { text, values = [] }: Query, answer: Parameters<Servers["run"]>[4]): void {
    if (text.includes("epoch = epoch + 1") && !this.#servers.isOwner(String(values[0]), String(values[4])))
      this.hasFoundStopped = values[3] === "-1";
    this.#servers.run(this.server(url), backend, text, values, answer);
  }

  isUnlucky(): boolean {
    return chance(this.#timeline.choices, this.lostPerMille, "lost connection");
  }

  #thread(program: string, data: { readonly owner: string }) {
    const { scheduler, clock } = this.process;
    this.owner = data.owner;
    let isOver = false;
    let [told, heard] = [(_: unknown): void => {}, (_: unknown): void => {}];
    const whileRunning = (action: () => void) => () => void (isOver || action());
    const parentPort = {
      postMessage: (message: unknown) =>
        void scheduler.after(
          0,
          whileRunning(() => told(message)),
        ),
      on: (_: string, listener: typeof heard) => void (heard = listener),
    };
    const isAlive = (): boolean => !isOver;
    const pg = {
      Client: function (config: Record<string, string & number>) {
        return new Client(
          ports,
          config["connectionString"]!,
          config["application_name"]!,
          config["query_timeout"]!,
          isAlive,
        );
      },
    };
    const ports = this;
    const require = (name: string): unknown =>
      name === "node:worker_threads" ? { parentPort, workerData: { ...data, path: "pg" } } : pg;
    const hrtime = { bigint: () => BigInt(Math.round(clock.monotonicMs() * 1e6)) };
    const setTimeout = (action: () => void, delayMs: number): void =>
      void scheduler.after(delayMs, whileRunning(action));
    const run = compileFunction(program, ["require", "process", "Date", "setTimeout"]);
    const startMs = between(this.#timeline.choices, 1, threadMs, "thread");
    scheduler.after(
      startMs,
      whileRunning(() => run(require, { hrtime }, { now: () => clock.wallMs() }, setTimeout)),
    );
    return {
      postMessage: (message: unknown) =>
        void scheduler.after(
          0,
          whileRunning(() => heard(message)),
        ),
      on: (event: string, listener: (what: never) => void) =>
        void (event === "message" && (told = listener as typeof told)),
      terminate: () => void (isOver = true),
    };
  }
}

/** A statement that brings its own settings has its values in its text. */
function withParameters(text: string, given: readonly unknown[]): Query {
  if (!text.includes("«")) return { text, values: given };
  const values: unknown[] = [];
  const parameter = (_: string, value: string): string =>
    `$${values.push(/^\d+$/.test(value) ? Number(value) : value)}`;
  return { text: text.slice(text.lastIndexOf(";\n") + 2).replace(/«(.*?)»/g, parameter), values };
}

class Client implements DatabaseClient {
  readonly #ports: ProcessPorts;
  readonly #url: string;
  readonly #timeoutMs: number;
  readonly #isAlive: () => boolean;
  readonly #backend: Backend;
  readonly #listeners = new Map<string, (what: never) => void>();
  /** Those who wait for an answer. */
  readonly #waiting = new Set<(error: Error) => void>();
  #isOver = false;

  constructor(ports: ProcessPorts, url: string, application: string, timeoutMs: number, isAlive: () => boolean) {
    this.#ports = ports;
    this.#url = url;
    this.#timeoutMs = timeoutMs;
    this.#isAlive = isAlive;
    this.#backend = {
      application,
      lost: () => ports.send("process", () => this.#lost()),
      // Only a thread for beats listens.
      notified: (payload) =>
        ports.send("process", () => {
          if (!this.#isOver && this.#isAlive()) this.#listeners.get("notification")?.({ payload } as never);
        }),
    };
  }

  on(event: string, listener: (what: never) => void): void {
    this.#listeners.set(event, listener);
  }

  #lost(): void {
    this.#isOver = true;
    for (const reject of this.#waiting) reject(new Error("Connection terminated unexpectedly"));
  }

  /** Rejects after a while, and when the connection is lost. */
  #ask<T>(ask: (resolve: (value: T) => void, reject: (error: unknown) => void) => void): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      if (this.#isOver) return reject(new Error("the client is closed"));
      const cancel = this.#ports.ports.after(this.#timeoutMs, () => end(() => reject(new Error("timeout"))));
      const end = (action: () => void): void => {
        cancel();
        this.#waiting.delete(fail);
        if (this.#isAlive()) action();
      };
      const fail = (error: unknown): void => end(() => reject(error as Error));
      this.#waiting.add(fail);
      ask((value) => end(() => resolve(value)), fail);
    });
  }

  connect(): Promise<void> {
    const ports = this.#ports;
    return this.#ask((resolve, reject) =>
      ports.send("server", () => {
        const server = ports.server(this.#url);
        if (server.isUp) server.backends.add(this.#backend);
        ports.send("process", server.isUp ? resolve : () => reject(new Error("connect ECONNREFUSED")));
      }),
    );
  }

  query(query: string | Query, values: readonly unknown[] = []): Promise<Result> {
    const ports = this.#ports;
    const asked = typeof query === "string" ? withParameters(query, values) : query;
    return this.#ask((resolve, reject) => {
      ports.send("server", () =>
        ports.run(this.#url, this.#backend, asked, (done, isWarned) =>
          ports.send("process", () => {
            if (this.#isOver) return;
            if ("error" in done) return reject(done.error);
            if (isWarned) this.#listeners.get("notice")?.({ code: "01000" } as never);
            resolve({ rows: done.rows, rowCount: done.rowCount } as Result);
          }),
        ),
      );
      // The statement is on its way, or done, and nobody will know.
      if (ports.isUnlucky()) ports.send("process", () => this.#lost());
    });
  }

  escapeLiteral(text: string): string {
    return `«${text}»`;
  }

  end(): Promise<void> {
    this.#isOver = true;
    return Promise.resolve();
  }
}
