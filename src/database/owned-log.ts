/**
 * A node's log in PostgreSQL while this process owns it. This file claims the log, writes its files into the working
 * directory, and then serves as the node's disk and lease. It ends the node when another process has taken over. The
 * caller locks the working directory.
 */
import { assert } from "../base/assert.ts";
import { MaceKenError, messageOf } from "../base/error.ts";
import type { Ownership } from "../driver/ports.ts";
import type { Note } from "../kernel/contract/kernel-effect.ts";
import { pathIn } from "../log/disk/disk.ts";
import { isSortedFile } from "../log/disk/file-names.ts";
import { type FileStore, MirroredDisk } from "../log/disk/mirrored-disk.ts";
import { type HeartbeatEvents, HeartbeatThread, RunningNote } from "./heartbeat-thread.ts";
import {
  acceptLoss,
  type Claimed,
  claimLog,
  findLogId,
  leaseMs,
  pollMs,
  OwnerWatch,
  releaseLog,
  rolledBack,
  withSession,
} from "./claim.ts";
import { FileCopy, type LaidOut, layOut, type OnFetched } from "./working-copy.ts";
import { Lease } from "./lease.ts";
import { type LogUrl, parseLogUrl } from "./log-url.ts";
import { cautions, whyWaiting } from "./diagnosis.ts";
import type { DatabaseSession } from "./session.ts";
import { PostgresStore } from "./postgres-store.ts";
import { CauseHistory, maxSilenceMs, sampleMs, type SilenceCause, SilenceClock } from "./silence.ts";
import { workingDirectory } from "./working-directory.ts";

/** How often the server is checked for things that an operator should know. */
const cautionsMs = 60_000;
/** How long a node that stops, or the listing of nodes, waits for the database. */
const shortTimeoutMs = 2_000;

export interface FoundDatabase {
  readonly url: LogUrl;
  readonly node: string;
  /** The id of this log, which is the same on every machine. */
  readonly id: string;
  /** Until when to wait for the database, and for another owner to end; on the clock of `nowMs`. */
  readonly untilMs: number;
  readonly directory: string;
  /** The address of this machine from which it reaches the database. */
  readonly localAddress?: string | undefined;
}

/**
 * Connects for the first time, and creates the working directory. `goesOn` says whether to wait for the database beyond
 * `waitMs`. `check` runs first, in the same session, and may refuse the start. Errors: MK_USAGE, MK_PACKAGE_MISSING,
 * MK_DATABASE_UNAVAILABLE, MK_DATABASE_TABLE, MK_DIRECTORY_FORMAT, MK_DIRECTORY_UNUSABLE.
 */
export async function findDatabase(
  text: string,
  node: string,
  waitMs: number,
  goesOn?: () => boolean,
  check?: (session: DatabaseSession, url: LogUrl) => Promise<void>,
): Promise<FoundDatabase> {
  const url = parseLogUrl(text);
  const untilMs = url.ports.nowMs() + waitMs;
  const find = async (session: DatabaseSession): Promise<Pick<FoundDatabase, "id" | "localAddress">> => {
    await check?.(session, url);
    return { id: await findLogId(session, url, node), localAddress: session.localAddress };
  };
  const { id, localAddress } = await withSession(url, untilMs, find, goesOn);
  return { url, node, id, untilMs, directory: workingDirectory(id), localAddress };
}

/** Returns the names of the nodes that have files in the database. */
export async function nodesOf(text: string): Promise<string[]> {
  const query = "SELECT DISTINCT node FROM maceken_files ORDER BY node";
  const { rows } = await withSession(parseLogUrl(text), 0, (session) => session.query(query, [], shortTimeoutMs));
  return rows.map(({ node }) => node as string);
}

interface OwnerState {
  readonly claimed: Claimed;
  readonly lease: Lease;
  readonly store: PostgresStore;
  readonly disk: MirroredDisk;
  readonly silence: SilenceClock;
}

export class OwnedLog implements Ownership {
  readonly found: FoundDatabase;
  readonly listeners: Partial<Pick<HeartbeatEvents, "asked" | "placed" | "commanded">> = {};
  readonly crashNote = new RunningNote();
  readonly #onNote: (note: Note) => void;
  #own: OwnerState | undefined;
  /** A heartbeat thread that was started before the claim. */
  #heartbeats: HeartbeatThread | undefined;
  /** The watch with which this process would claim the log again after `letGo`. */
  #watch: OwnerWatch | undefined;
  #whenLost: ((error: unknown) => void) | undefined;
  #stopPolling = (): void => {};
  /** Why requests are refused, and the last cause that was noted. */
  #cause: SilenceCause | undefined;
  #notedCause: SilenceCause | undefined;
  readonly #causes = new CauseHistory();
  /** Why statements wait, as a new connection found it (`SilenceFacts` in silence.ts). */
  #diagnosis: string | undefined;
  /** When the next diagnosis and the next check for warnings are due. No diagnosis is due while one is running. */
  #diagnosisDueMs = 0;
  #cautionsDueMs = 0;
  #cautioned: readonly string[] = [];
  /** Whether sorted files stay in the working directory for the next start. A command leaves them only where it has found some. */
  #keepsSorted = true;

  /** Errors: MK_DIRECTORY_LOCKED, MK_LOG_ONE_COPY, and those of findDatabase. */
  static async open(
    found: FoundDatabase,
    onNote: (note: Note) => void,
    acceptsLoss = false,
    onFetched?: OnFetched,
  ): Promise<OwnedLog> {
    const { url, node, untilMs, directory } = found;
    const log = new OwnedLog(found, onNote);
    log.#keepsSorted = hasSortedFiles(found);
    const claimed = await withSession(url, untilMs, (session) => claimLog(session, url, node, untilMs, acceptsLoss));
    await log.own(claimed, () =>
      withSession(url, untilMs, async (session) => {
        url.ports.clear(directory, true);
        return { files: await layOut(session, node, directory, { onFetched }) };
      }),
    );
    return log;
  }

  /** The log does not belong to this process until `own` is called. */
  constructor(found: FoundDatabase, onNote: (note: Note) => void) {
    this.found = found;
    this.#onNote = onNote;
  }

  /**
   * Starts the heartbeat thread for a claim with this owner ID at this primary. Returns whether heartbeats could begin
   * at once.
   */
  prepare(owner: string, server: string): boolean {
    const { url, node } = this.found;
    if (this.#heartbeats?.isStopped !== false)
      this.#heartbeats = new HeartbeatThread(url, { node, owner, server }, leaseMs);
    return this.#heartbeats.isConnected;
  }

  /** Prepares for a handover, after which this process may have to take the log back. */
  prepareToLetGo(): void {
    const { url, node } = this.found;
    this.#watch ??= new OwnerWatch(url, node);
    this.prepare(this.#watch.own, this.#owned.claimed.server);
  }

  /**
   * Call this when the log is claimed. `complete` brings its files into the directory, and may return an open session
   * for the commits.
   */
  async own(
    claimed: Claimed,
    complete: () => Promise<{ readonly files: LaidOut; readonly session?: DatabaseSession | undefined }>,
  ): Promise<void> {
    const found = this.found;
    const { node, url } = found;
    const heartbeats =
      this.#heartbeats?.isStopped === false ? this.#heartbeats : new HeartbeatThread(url, claimed, leaseMs);
    this.#heartbeats = undefined;
    // The heartbeats begin now, because writing many files may take longer than a lease.
    const lease = new Lease(
      url.ports,
      leaseMs,
      (events) =>
        heartbeats.begin(claimed, {
          ...events,
          asked: (by, at) => this.listeners.asked?.(by, at),
          placed: (peer) => this.listeners.placed?.(peer),
          commanded: () => this.listeners.commanded?.(),
        }),
      (why) => (why === "set back" ? rolledBack(node, url) : takenOver(found)),
      claimed.sentAt,
    );
    try {
      const { files, session } = await complete();
      const store = new PostgresStore(url, claimed, files.ids, (error) => lease.lose(error), session);
      const commit: FileStore["commit"] = (changes, callback) =>
        store.commit(changes, (isTakenOver) => {
          // The true reason is reported first, because the log would only see a failed sync.
          if (isTakenOver) lease.lose(takenOver(found));
          callback(isTakenOver);
        });
      this.crashNote.begin(heartbeats, files.ids);
      const disk = new MirroredDisk(url.ports.disk, { commit }, files.sizes);
      this.#own = { claimed, lease, store, disk, silence: new SilenceClock(url.ports.nowMs()) };
    } catch (error) {
      lease.stop();
      throw error;
    }
    if (this.#whenLost !== undefined) this.whenLost(this.#whenLost);
    this.listeners.placed?.(undefined);
    // The check for warnings is postponed, because clients are waiting for the first turn.
    this.#cautionsDueMs = url.ports.nowMs() + sampleMs;
    this.#poll();
  }

  get isOwned(): boolean {
    return this.#own !== undefined;
  }

  /** The owner ID of this process, as in the row of the log. */
  get owner(): string {
    return this.#owned.claimed.owner;
  }

  get disk(): MirroredDisk {
    return this.#owned.disk;
  }

  get #owned(): OwnerState {
    assert(this.#own !== undefined, "the log belongs to this process");
    return this.#own;
  }

  get isOurs(): boolean {
    return this.#owned.lease.isOurs;
  }

  whenOurs(action: () => void): void {
    this.#own!.lease.whenOurs(action);
  }

  /** Calls back with the reason when the node must end at once, because it does not own the log any more. */
  whenLost(callback: (error: unknown) => void): void {
    this.#whenLost = callback;
    this.#own?.lease.whenLost((error) => {
      callback(error);
      this.disk.abandon();
    });
  }

  /**
   * Why requests are refused (backpressure). Every request reads this, so the clocks are only sampled while the
   * database answers.
   */
  get unavailableReason(): string | undefined {
    if (this.#cause !== undefined) this.#cause = this.#findCause();
    return this.#cause?.text;
  }

  get #unconfirmedMs(): number {
    const { store, lease } = this.#owned;
    return Math.max(store.busyMs, lease.silentMs);
  }

  #findCause(): SilenceCause | undefined {
    const { store, lease, silence } = this.#owned;
    if (silence.silenceMs(this.#unconfirmedMs) < maxSilenceMs) return undefined;
    return this.#causes.causeAt(this.found.url.ports.nowMs(), {
      isCommitLate: store.busyMs >= maxSilenceMs,
      hasHeartbeat: lease.hasHeartbeat,
      trouble: store.trouble || lease.trouble,
      diagnosis: this.#diagnosis,
    });
  }

  #poll(): void {
    const { ports } = this.found.url;
    const { lease, silence } = this.#owned;
    this.#stopPolling = ports.after(sampleMs, () => this.#poll());
    silence.sample(ports.nowMs(), this.#unconfirmedMs);
    this.#cause = this.#findCause();
    if (lease.isLost) return;
    // The diagnosis begins at half the limit, so that it is ready for the first request that is refused.
    if (silence.silenceMs(this.#unconfirmedMs) < maxSilenceMs / 2) {
      this.#diagnosis = undefined;
      if (ports.nowMs() >= this.#cautionsDueMs) void this.#noteCautions();
    } else if (ports.nowMs() >= this.#diagnosisDueMs) void this.#diagnose();
    this.#noteCause(this.#cause);
  }

  #noteCause(cause: SilenceCause | undefined): void {
    const noted = this.#notedCause;
    if (cause?.kind === noted?.kind) return;
    this.#notedCause = cause;
    this.#onNote(
      cause === undefined
        ? { level: "info", message: `${noted!.recovery}; requests are accepted` }
        : {
            level: "warn",
            code: "MK_HELD_BACK",
            message: `${cause.text}; requests are refused (503) until that changes`,
          },
    );
  }

  async #diagnose(): Promise<void> {
    const { url } = this.found;
    this.#diagnosisDueMs = Infinity;
    this.#diagnosis = await withSession(url, 0, (session) => whyWaiting(session, url.needsReplica)).catch(
      () => undefined,
    );
    this.#diagnosisDueMs = url.ports.nowMs() + maxSilenceMs / 4;
  }

  /** Reports each warning once for as long as its cause lasts. */
  async #noteCautions(): Promise<void> {
    const { url } = this.found;
    this.#cautionsDueMs = url.ports.nowMs() + cautionsMs;
    const notes = await withSession(url, 0, cautions).catch(() => undefined);
    if (notes === undefined) return;
    for (const note of notes) if (!this.#cautioned.includes(note.message)) this.#onNote(note);
    this.#cautioned = notes.map(({ message }) => message);
  }

  /** Resolves when everything is durable; throws the reason if it never will be. */
  store(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.whenLost(reject);
      this.disk.flush((error) => (error === null ? resolve() : reject(error)));
    });
  }

  /** Call this when the node was told to continue from the commits that the database still has. */
  acceptLoss(): Promise<void> {
    return withSession(this.found.url, 0, (session) => acceptLoss(session, this.#owned.claimed));
  }

  /**
   * Waits until everything is durable. If the database stays away, the pending changes are abandoned, so that the log
   * can be closed.
   */
  async settle(): Promise<void> {
    const isFlushed = await new Promise<boolean>((resolve) => {
      this.disk.flush(() => resolve(true));
      this.found.url.ports.after(shortTimeoutMs, () => resolve(false));
    });
    if (isFlushed) return;
    this.#owned.lease.stop();
    this.disk.abandon();
  }

  /**
   * Call this when the log is closed. Afterwards this process neither writes nor answers, and its successor may claim
   * the log before the lease expires. Only the successor knows that, so no standby can be faster. The files stay in the
   * directory for `takeBack`.
   */
  async letGo(): Promise<void> {
    const { lease, store, disk } = this.#owned;
    this.#stopPolling();
    await new Promise<void>((done) => disk.flush(() => done()));
    // Answers that are waiting for the lease must leave before it ends.
    await new Promise<void>((done) => {
      lease.whenOurs(done);
      lease.whenLost((error) => {
        this.#whenLost?.(error);
        done();
      });
    });
    lease.stop();
    store.stop();
  }

  /**
   * Claims the log again after `letGo`. A successor that has not written a turn is fenced by this, and has answered
   * nothing. `isOurs` says whether the files, which may have changed, still end with the last turn of this process.
   * Returns false if they do not.
   */
  async takeBack(isOurs: () => boolean): Promise<boolean> {
    const { url, node, directory } = this.found;
    const { last } = this.#owned.store;
    const files = new FileCopy(node, directory, { known: { ...last, sizes: this.disk.sizes } });
    const watch = this.#watch ?? new OwnerWatch(url, node);
    this.#watch = undefined;
    // Preallocated segments are removed, because they exist only here and the other process may have used their names.
    for (const name of url.ports.disk.list(directory))
      if (name.startsWith("log-") && !last.ids.has(name)) url.ports.disk.unlink(pathIn(directory, name));
    let { seq } = last;
    const claimed = await withSession(url, Infinity, async (session) => {
      for (;;) {
        const seen = await watch.poll(session);
        if (seen.seq < seq) throw rolledBack(node, url);
        if (seen.seq > seq) {
          await files.update(session);
          if (!isOurs()) return undefined;
          seq = seen.seq;
        }
        // The claim fails if anything was written since the poll.
        const taken = seen.isCareful ? await watch.claim(session, seen) : await url.ports.delay(pollMs);
        if (taken !== undefined) return taken;
      }
    });
    if (claimed !== undefined) await this.own(claimed, async () => ({ files }));
    return claimed !== undefined;
  }

  /**
   * Releases the closed log, so that the next owner need not wait. `isWanted` says that another process is waiting to
   * take the log back, and must be the next owner.
   */
  async release(isWanted = false): Promise<void> {
    const { url, directory } = this.found;
    const clear = (): void => url.ports.clear(directory, this.#keepsSorted && hasSortedFiles(this.found));
    this.#heartbeats?.stop();
    if (this.#own === undefined) return clear();
    this.#stopPolling();
    if (!isWanted) await this.settle();
    const { lease, store, claimed } = this.#own;
    const isOwned = !lease.isLost && !isWanted;
    lease.stop();
    store.stop();
    if (isOwned)
      await withSession(url, 0, (session) => releaseLog(session, claimed)).catch((error: unknown) =>
        this.#onNote({
          level: "warn",
          message: `the log could not be released, so the next start has to wait a second: ${messageOf(error)}`,
        }),
      );
    clear();
  }
}

function hasSortedFiles({ url, directory }: FoundDatabase): boolean {
  return url.ports.disk.list(directory).some(isSortedFile);
}

function takenOver({ node, url }: FoundDatabase): MaceKenError {
  return new MaceKenError("MK_LOG_TAKEN_OVER", `another process has taken over the log of ${node} in ${url.shown}`);
}
