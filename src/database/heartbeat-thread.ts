/**
 * The heartbeat of a log's owner. It has its own thread and connection, because a turn may keep the main thread busy
 * for longer than a lease. The thread tells the main thread when each heartbeat was sent that the database has
 * acknowledged like a commit, and when the log has another owner.
 *
 * The thread also receives notifications for this process, and writes the *crash note*: a record of what the process is
 * running, from which the next process can identify a poison message (kernel/contract/crash-note.ts).
 */
import { MaceKenError } from "../base/error.ts";
import { type Claimed, noteSetBack } from "./claim.ts";
import type { BothClocks, DatabaseThread } from "./ports.ts";
import type { LogUrl } from "./log-url.ts";
import { checkAgain, DatabaseSession } from "./session.ts";
import { setUp } from "./settings.ts";
import { isCareful } from "./tables.ts";
import type { CrashNote, Ending } from "../kernel/contract/crash-note.ts";
import type { FileIds } from "./commit-plan.ts";

/** The thread's code is a string, so that it also works in a bundled program. */
const program = `
const { parentPort, workerData: { path, server, forHeartbeats, forNotes, beat, noteSetBack, keepRunning, node, owner, everyMs, timeoutMs } } = require("node:worker_threads");
const { Client } = require(path);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const read = () => ({ steadyMs: Number(process.hrtime.bigint()) / 1e6, wallMs: Date.now() });
// Whoever may connect to the database can send anything.
const parse = (text) => {
  try {
    return JSON.parse(text);
  } catch {}
};
let begin;
const claimed = new Promise((resolve) => (begin = resolve));
let primary = server;
// The server that the main thread has checked for a pooler that shares sessions (session.ts) since the last failure.
let checked = server;
let refusal;
function link(url, { application_name, forSession, forTransaction }) {
  const client = new Client({ connectionString: url, connectionTimeoutMillis: timeoutMs, query_timeout: timeoutMs, application_name, keepAlive: true });
  client.on("error", () => (checked = undefined));
  const connected = client.connect();
  let settings;
  // Resolves with whether the session has its settings.
  async function setUp() {
    await connected;
    if (checked === url) settings ??= client.query(forSession);
    if (settings !== undefined) return settings.then(() => true);
    if (refusal !== undefined) throw new Error(refusal);
    parentPort.postMessage("unchecked");
    return false;
  }
  // The check may take longer than the lease. Meanwhile each statement is a transaction that brings its own settings.
  async function run(name, text, values) {
    if (await setUp()) return client.query({ name, text, values });
    const filled = text.replace(/\\$(\\d)/g, (_, number) => client.escapeLiteral(String(values[number - 1])));
    return [await client.query(forTransaction + ";\\n" + filled)].flat().at(-1);
  }
  return { client, setUp, run };
}
async function beats() {
  const { client, setUp, run } = link(primary, forHeartbeats);
  let isWarned = false;
  client.on("notice", ({ code }) => (isWarned ||= String(code).startsWith("01")));
  client.on("notification", ({ payload }) => {
    const { to, by, at, placed, commandFor } = parse(payload) || {};
    if (typeof placed === "string") parentPort.postMessage({ placed });
    if (commandFor === owner) parentPort.postMessage("commanded");
    if (to === owner && typeof by === "string") parentPort.postMessage({ asked: by, at });
  });
  try {
    for (let listens = false; ; await sleep(everyMs)) {
      if (!listens && (listens = await setUp())) parentPort.postMessage("connected");
      const epoch = await (listens ? claimed : Promise.race([claimed, sleep(everyMs)]));
      if (epoch === undefined) continue;
      const sent = read();
      isWarned = false;
      const { rows: [row] } = await run("maceken_beat", beat, [node, owner]);
      if (row === undefined) return (await run(undefined, noteSetBack, [node, epoch])).rowCount > 0 ? "set back" : "taken over";
      if (row.is_careful === true && !isWarned) parentPort.postMessage(sent);
    }
  } finally {
    client.end().catch(() => {});
  }
}
// The crash note has its own connection, whose commits wait for no disk.
let notes;
async function keep({ running, isKept }) {
  try {
    if (notes === undefined) {
      notes = link(primary, forNotes);
      notes.client.on("error", () => (notes = undefined));
    }
    await notes.run("maceken_running", keepRunning, [node, owner, running]);
  } catch {
    notes?.client.end().catch(() => {});
    notes = checked = undefined;
  }
  if (isKept === undefined) return;
  Atomics.store(isKept, 0, 1);
  Atomics.notify(isKept, 0);
}
parentPort.on("message", (message) => {
  if (typeof message === "number") begin(message);
  else if (typeof message === "string") [primary, checked, refusal] = [message, message, undefined];
  else if ("refusal" in message) refusal = message.refusal;
  else void keep(message);
});
(async () => {
  for (;;) {
    try {
      return parentPort.postMessage(await beats());
    } catch (error) {
      checked = undefined;
      parentPort.postMessage({ trouble: error.message || error.code || "the connection was lost" });
    }
    await sleep(everyMs / 4);
  }
})();
`;

/**
 * The main thread waits at most this long for a crash note to be written. After a timeout it writes none for `pauseMs`.
 */
const maxWaitMs = 500;
const pauseMs = 5_000;

/**
 * The file name of the crash note. The note is stored in place of the file's id, so earlier versions see an empty file.
 */
const runningName = "maceken.running";

/** This write is fenced: only the owner can make it. */
const keepRunning = `INSERT INTO maceken_files (node, name, file) SELECT $1, '${runningName}', $3 FROM maceken_nodes WHERE node = $1 AND owner = $2
  ON CONFLICT (node, name) DO UPDATE SET file = excluded.file`;

export interface HeartbeatEvents {
  /** Called when a heartbeat was acknowledged, with the time at which it was sent. */
  acknowledged(sent: BothClocks): void;
  /** Called when a heartbeat has failed, with the reason for the operator. */
  failing(trouble: string): void;
  /**
   * Called when another process asks for the log. `by` is its owner ID, as in `Claimed`. `at` is its address, which has
   * not been validated.
   */
  asked(by: string, at: unknown): void;
  /**
   * Called when a node has published its address; anybody can send this notification. `node` is undefined if
   * notifications may have been missed.
   */
  placed?(node: string | undefined): void;
  /** Called when an operator's command may be waiting in the database. Anybody can send this notification. */
  commanded?(): void;
  /** Called when the database names another owner: a later one, or an earlier one because the database was set back. */
  shutOut(why: "taken over" | "set back"): void;
  /** Called when the thread has ended for another reason than `stop`. */
  failed(why: unknown): void;
}

/**
 * Asks the owner for its log. The notification may be lost. `at` is the address of the asking process, if it has one.
 */
export async function askOwner(session: DatabaseSession, owner: string, by: string, at?: object): Promise<void> {
  await session.query("SELECT pg_notify('maceken', $1)", [JSON.stringify({ to: owner, by, at })]);
}

type ThreadMessage =
  | BothClocks
  | { readonly trouble: string }
  | { readonly asked: string; readonly at: unknown }
  | { readonly placed: string }
  | "connected"
  | "unchecked"
  | "commanded"
  | "taken over"
  | "set back";

export class HeartbeatThread {
  /** Whether heartbeats can begin at once. */
  isConnected = false;
  isStopped = false;
  readonly #url: LogUrl;
  readonly #thread: DatabaseThread;
  /** The primary, as it was last told to the thread. */
  #server: string;
  #events: HeartbeatEvents | undefined;
  #epoch: number | undefined;
  #isPolling = false;
  #silentUntilMs = 0;

  /** Connects, and waits for `begin`. A thread takes long to start on a busy machine, so this may be done before the claim. */
  constructor(url: LogUrl, { node, owner, server }: Pick<Claimed, "node" | "owner" | "server">, leaseMs: number) {
    this.#url = url;
    this.#server = server;
    const beat = `UPDATE maceken_nodes SET beat = beat + 1, lease_ms = ${leaseMs} WHERE node = $1 AND owner = $2 RETURNING ${isCareful(url.needsReplica)} AS is_careful`;
    const data = { beat, noteSetBack, keepRunning, node, owner, everyMs: leaseMs / 5, timeoutMs: leaseMs * 2 };
    // Without a lock timeout, each statement that the thread gives up would occupy a connection for as long as the row
    // is locked.
    const settingsFor = (application_name: string, own: string, last = ""): object => ({
      application_name,
      forSession: `${setUp(application_name)}; SET lock_timeout = ${data.timeoutMs}; SET ${own}; ${last}`,
      forTransaction: `${setUp(application_name, true)}; SET LOCAL lock_timeout = ${data.timeoutMs}; SET LOCAL ${own}`,
    });
    const forHeartbeats = settingsFor("maceken beat", "synchronous_commit = on", "LISTEN maceken");
    const forNotes = settingsFor("maceken running", "synchronous_commit = off");
    const onFailed = (why: string): void => this.#died(new Error(`the heartbeat thread cannot run: ${why}`));
    this.#thread = url.ports.thread(program, { ...data, forHeartbeats, forNotes, server }, onFailed);
    this.#thread.on("message", (message) => this.#onMessage(message as ThreadMessage));
  }

  #usePrimary(server: string): void {
    this.#server = server;
    this.#thread.postMessage(server);
  }

  /** Starts the heartbeats when this process has claimed the log. Returns a function that ends the thread. */
  begin({ epoch, server }: Claimed, events: HeartbeatEvents): () => void {
    this.#events = events;
    this.#epoch = epoch;
    if (server !== this.#server) this.#usePrimary(server);
    if (this.isConnected) this.#thread.postMessage(epoch);
    return () => this.stop();
  }

  /** Resolves when `keep` need not wait for the thread and its connection, or after some seconds. */
  async prepareToKeep(): Promise<void> {
    const { ports } = this.#url;
    const isKept = new Int32Array(new SharedArrayBuffer(4));
    this.#thread.postMessage({ running: "", isKept });
    const untilMs = ports.nowMs() + pauseMs;
    while (Atomics.load(isKept, 0) === 0 && ports.nowMs() < untilMs) await ports.delay(5);
  }

  /**
   * Writes the crash note, which says what this process is running. With `waits`, the call blocks until the database
   * has it.
   */
  keep(running: string, waits: boolean): void {
    const { ports } = this.#url;
    if (this.isStopped || ports.nowMs() < this.#silentUntilMs) return;
    const isKept = waits ? new Int32Array(new SharedArrayBuffer(4)) : undefined;
    this.#thread.postMessage({ running, isKept });
    if (isKept !== undefined && Atomics.wait(isKept, 0, 0, maxWaitMs) === "timed-out")
      this.#silentUntilMs = ports.nowMs() + pauseMs;
  }

  stop(): void {
    this.isStopped = true;
    void this.#thread.terminate();
  }

  #onMessage(message: ThreadMessage): void {
    if (this.isStopped) return;
    if (message === "connected") {
      this.isConnected = true;
      if (this.#epoch !== undefined) this.#thread.postMessage(this.#epoch);
      this.#events?.placed?.(undefined);
    } else if (message === "unchecked") {
      if (this.#epoch !== undefined) this.#thread.postMessage(this.#epoch);
      this.#findPrimary();
    } else if (message === "commanded") this.#events?.commanded?.();
    else if (typeof message === "string") this.#events?.shutOut(message);
    else if ("trouble" in message) {
      this.#events?.failing(message.trouble);
      this.#findPrimary();
    } else if ("asked" in message) this.#events?.asked(message.asked, message.at);
    else if ("placed" in message) this.#events?.placed?.(message.placed);
    else this.#events?.acknowledged(message);
  }

  #died(why: unknown): void {
    if (!this.isStopped) this.#events?.failed(why);
    this.isStopped = true;
  }

  /** Finds the primary, and checks it again. The thread does not do this itself, because both threads must agree on the server. */
  #findPrimary(): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    checkAgain(this.#server);
    DatabaseSession.open(this.#url, "maceken")
      .then((session) => {
        session.close();
        if (!this.isStopped) this.#usePrimary(session.server);
      })
      .catch((error: unknown) => {
        if (error instanceof MaceKenError && !this.isStopped) this.#thread.postMessage({ refusal: error.message });
      })
      .finally(() => (this.#isPolling = false));
  }
}

/**
 * The crash note of a node whose log is in PostgreSQL. It is stored beside the names of the files, because the next
 * process may be on another machine. The heartbeat thread writes it, and the main thread waits about a millisecond for
 * that.
 */
export class RunningNote implements CrashNote {
  readonly isSlow = true;
  /** The note of the previous process. It is only known after `begin`. */
  found: Ending | undefined;
  #heartbeats: HeartbeatThread | undefined;

  /** Call this whenever the log has come to belong to this process. */
  begin(heartbeats: HeartbeatThread, files: FileIds): void {
    this.#heartbeats = heartbeats;
    const text = files.get(runningName) ?? "";
    this.found = text === "" ? undefined : (JSON.parse(text) as Ending);
    // The old note is cleared now, because this process may never write one of its own.
    if (this.found !== undefined) this.write(undefined);
  }

  async prepare(): Promise<void> {
    await this.#heartbeats?.prepareToKeep();
  }

  write(running: Ending | undefined): void {
    if (running === undefined) this.#heartbeats?.keep("", false);
    else this.#heartbeats?.keep(JSON.stringify(running), true);
  }
}
