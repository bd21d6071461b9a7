/**
 * Two simulated PostgreSQL servers. The primary acknowledges a change when the replica has it. Until then the change holds the row of its node,
 * and nobody sees it. But a wait can be cancelled: then the change is visible, with a warning for its client and without a copy. A failover takes
 * back what the replica does not have.
 */
import type { Timeline } from "#maceken/sim/time/timeline.js";
import { between } from "#maceken/sim/time/choices.js";
import { execute, Tables, type Done } from "./statements.ts";

/** A client's connection, as the server sees it. */
export interface Backend {
  readonly application: string;
  /** The connection is lost. */
  lost(): void;
  notified(payload: string): void;
}

export type Answer = (done: Done | { readonly error: unknown }, isWarned: boolean) => void;

interface Commit {
  readonly backend: Backend;
  readonly done: Done;
  readonly answer: Answer;
  readonly release: () => void;
  isVisible: boolean;
  /** It was acknowledged without a copy, because the primary was told not to wait. Whoever does that does not promote the replica then. */
  isAlone: boolean;
}

export class Server {
  readonly name: string;
  tables = new Tables();
  isUp = true;
  isPrimary: boolean;
  /** Each promotion raises it. */
  timeline = 1;
  readonly backends = new Set<Backend>();

  constructor(name: string, isPrimary: boolean) {
    this.name = name;
    this.isPrimary = isPrimary;
  }
}

const diskMs = 1;
const copyMs = 2;

export class Servers {
  readonly all = [new Server("one", true), new Server("two", false)] as const;
  /** That was promoted last, whether it is up or not. */
  primary: Server = this.all[0];
  /** The replica is asleep, or cannot be reached by the primary. */
  isReplicaAway = false;
  /** When the last failover began that took back what everybody could see. */
  takenBackMs = -Infinity;
  /** The primary waits for a replica: what `synchronous_standby_names` says. */
  #waits = true;
  #waitsSinceMs = -Infinity;
  readonly #timeline: Timeline;
  /** What the replica does not have yet. */
  #sent: Commit[] = [];
  #isCopying = false;
  /** Who waits for the row of a node that a change holds. */
  readonly #locks = new Map<string, (() => void)[]>();

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  get replica(): Server {
    return this.all[this.primary === this.all[0] ? 1 : 0];
  }

  isOwner(node: string, owner: string): boolean {
    return this.primary.tables.nodes.get(node)?.["owner"] === owner;
  }

  run(server: Server, backend: Backend, text: string, values: readonly unknown[], answer: Answer): void {
    // It was ended while it waited for the row.
    if (!server.backends.has(backend)) return;
    const rows = this.#told(server, backend, text, values);
    if (rows !== undefined) return answer({ rows: [rows], rowCount: 1 }, false);
    const node = values[0] as string;
    const holdsRow = /UPDATE|INSERT/.test(text);
    const waiting = this.#locks.get(node);
    if (holdsRow && waiting !== undefined)
      return void waiting.push(() => this.run(server, backend, text, values, answer));
    let done: Done;
    try {
      if (!server.isPrimary && /UPDATE|INSERT|DELETE/.test(text))
        throw Object.assign(new Error("read-only"), { code: "25006" });
      done = execute(text, values, server.tables, this.#waits);
    } catch (error) {
      // Without a code it is a mistake of this simulation.
      if ((error as { readonly code?: string }).code === undefined) throw error;
      return answer({ error }, false);
    }
    if (done.change === undefined) return answer(done, false);
    if (holdsRow) this.#locks.set(node, []);
    const release = (): void => {
      if (!holdsRow) return;
      const next = this.#locks.get(node) ?? [];
      this.#locks.delete(node);
      for (const each of next) each();
    };
    this.#sent.push({ backend, done, answer, release, isVisible: false, isAlone: false });
    if (this.#waits) this.#copy();
    else this.#timeline.after(diskMs, undefined, () => this.#goAlone());
  }

  /** What a server says of itself. */
  #told(server: Server, backend: Backend, text: string, values: readonly unknown[]) {
    if (text.includes("pg_is_in_recovery()")) return { is_replica: !server.isPrimary };
    // What is asked for people, and whether a slow session is still there: one that is lost is told so.
    if (/AS (?:lacks_replica|logs_parameters)|^SELECT FROM pg_stat_activity/.test(text)) return {};
    if (text.includes("pg_walfile_name")) return { file: String(server.timeline).padStart(8, "0") };
    if (text.includes("pg_conf_load_time()"))
      return { is_unchanged: this.#waits && this.#waitsSinceMs < this.#timeline.nowMs - Number(values[0]) };
    if (text.includes("pg_notify")) {
      for (const each of server.backends) each.notified(String(values[0]));
      return {};
    }
    if (!text.includes("pg_terminate_backend")) return undefined;
    this.terminate((each) => each !== backend && each.application === values[0]);
    return {};
  }

  /** Sends the replica what it lacks. */
  #copy(): void {
    if (this.#isCopying || this.isReplicaAway || !this.replica.isUp || this.#sent.length === 0) return;
    this.#isCopying = true;
    const { primary } = this;
    this.#timeline.after(between(this.#timeline.choices, diskMs, copyMs, "replica"), undefined, () => {
      this.#isCopying = false;
      if (primary !== this.primary || !primary.isUp || this.isReplicaAway || !this.replica.isUp) return;
      const copied = this.#sent;
      this.#sent = [];
      for (const { done } of copied) done.change!(this.replica.tables);
      for (const commit of copied) this.#show(commit, false);
      this.#copy();
    });
  }

  #show(commit: Commit, isWarned: boolean): void {
    if (commit.isVisible) return;
    commit.isVisible = true;
    commit.done.change!(this.primary.tables);
    if (this.primary.backends.has(commit.backend)) commit.answer(commit.done, isWarned);
    commit.release();
  }

  /** Ends waits for the replica. The changes are visible, and are copied later unless there is a failover. */
  cancel(): void {
    for (const commit of [...this.#sent]) this.#show(commit, true);
  }

  #goAlone(): void {
    if (this.#waits) return;
    for (const commit of [...this.#sent]) {
      commit.isAlone = true;
      this.#show(commit, false);
    }
  }

  /** Ends connections. What they wait for stays, and nobody is told. */
  terminate(isMeant: (backend: Backend) => boolean): void {
    for (const backend of this.primary.backends) if (isMeant(backend)) this.#end(this.primary, backend);
    for (const commit of [...this.#sent]) if (isMeant(commit.backend)) this.#show(commit, false);
  }

  #end(server: Server, backend: Backend): void {
    server.backends.delete(backend);
    backend.lost();
  }

  /** An operator or a failover manager changes whether the primary waits for a replica. */
  setWaits(waits: boolean): void {
    this.#waits = waits;
    this.#waitsSinceMs = this.#timeline.nowMs;
    if (waits) this.#copy();
    else this.#goAlone();
  }

  /** The primary is lost, and the replica takes its place, with what it has. The former one comes back as its replica. */
  failOver(promotedAfterMs: number, backAfterMs: number): void {
    const { primary: former, replica: next } = this;
    if (!former.isUp || !next.isUp || this.#sent.some(({ isAlone }) => isAlone)) return;
    this.#stop(former);
    if (this.#sent.some(({ isVisible }) => isVisible)) this.takenBackMs = this.#timeline.nowMs;
    this.#sent = [];
    this.#timeline.after(promotedAfterMs, undefined, () => {
      for (const backend of next.backends) this.#end(next, backend);
      former.isPrimary = false;
      next.isPrimary = true;
      next.timeline++;
      this.primary = next;
      this.#timeline.after(backAfterMs, undefined, () => {
        former.tables = next.tables.copy();
        this.#sent = this.#sent.filter(({ isVisible }) => !isVisible);
        former.isUp = true;
        this.#copy();
      });
    });
  }

  /** The primary restarts. What waited for the replica is visible afterwards. */
  restart(downMs: number): void {
    const { primary } = this;
    if (!primary.isUp) return;
    this.#stop(primary);
    this.#timeline.after(downMs, undefined, () => {
      for (const commit of [...this.#sent]) this.#show(commit, false);
      primary.isUp = true;
      this.#copy();
    });
  }

  #stop(server: Server): void {
    server.isUp = false;
    this.#locks.clear();
    for (const backend of server.backends) this.#end(server, backend);
  }

  joinReplica(): void {
    this.isReplicaAway = false;
    this.#copy();
  }

  heal(): void {
    this.joinReplica();
    this.setWaits(true);
  }
}
