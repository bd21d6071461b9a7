/**
 * Log replication for a standby: keeps a copy of the files of a log in PostgreSQL up to date while another process owns
 * it, and claims the log in a failover. node/handover/new-database-standby.ts decides whether and when.
 */
import { askOwner } from "./heartbeat-thread.ts";
import type { BothClocks } from "./ports.ts";
import { pollMs, type OwnerSeen, OwnerWatch } from "./claim.ts";
import { FileCopy, type OnFetched } from "./working-copy.ts";
import type { FoundDatabase, OwnedLog } from "./owned-log.ts";
import { noReplicaNamed } from "./diagnosis.ts";
import { isOutage, troubleOf, unavailable } from "./failures.ts";
import { DatabaseSession } from "./session.ts";

/**
 * Thrown if the database does not continue the history that was read from it, so that everything has to be read again.
 */
export class HistoryChanged extends Error {}

export class FollowedLog {
  readonly #found: FoundDatabase;
  readonly #watch: OwnerWatch;
  readonly #files: FileCopy;
  #session: DatabaseSession | undefined;
  #timeline: string | undefined;
  /** The last commit that is in the copy. */
  #seq = -1;
  #pollError = "";
  #claimTrouble = "";

  constructor(found: FoundDatabase) {
    this.#found = found;
    this.#watch = new OwnerWatch(found.url, found.node);
    found.url.ports.clear(found.directory, true);
    this.#files = new FileCopy(found.node, found.directory, { keepsReplaced: true });
  }

  /**
   * Why the database cannot be reached or the log cannot be claimed, for the operator; empty if there is no problem.
   */
  get trouble(): string {
    return this.#pollError || this.#claimTrouble;
  }

  /** The address of this machine from which it reaches the database. */
  get localAddress(): string | undefined {
    return this.#session?.localAddress;
  }

  /** The copied files have everything that was durable at the returned time. */
  get currentAt(): BothClocks {
    return this.#watch.currentAt;
  }

  /**
   * Polls the owner, and then copies what it has written. Returns undefined while the database cannot be reached.
   * Throws HistoryChanged. Errors: MK_LOG_ROLLED_BACK, MK_DATABASE_TABLE.
   */
  poll(onFetched?: OnFetched): Promise<OwnerSeen | undefined> {
    return this.#ask(async (session) => {
      const seen = await this.#watch.poll(session);
      if (seen.seq < this.#seq) throw new HistoryChanged();
      if (seen.seq > this.#seq) await this.#files.update(session, onFetched);
      this.#seq = seen.seq;
      if (seen.free === undefined) this.#claimTrouble = seen.isCareful ? "" : noReplicaNamed;
      return seen;
    });
  }

  /** Removes the sorted files that the owner has removed. Call this when the loaded state has caught up with the last poll. */
  dropReplaced(): void {
    this.#files.dropReplaced(this.#found.url.ports.disk);
  }

  /**
   * Asks the running owner for the log. `at` is where the owner can reach this process for a handover. Without it, the
   * owner just stops.
   */
  async askFor(seen: OwnerSeen, at?: object): Promise<void> {
    await this.#ask((session) => askOwner(session, seen.owner, this.#watch.own, at));
  }

  /**
   * Starts the heartbeat thread early, so that answers will not wait for it. Call this before asking for the log, until
   * it returns true.
   */
  prepare(log: OwnedLog): boolean {
    return this.#session !== undefined && log.prepare(this.#watch.own, this.#session.server);
  }

  /**
   * Call this when `poll` has found the log free. Returns false if the claim is not certain; the caller then polls
   * again.
   */
  async claim(seen: OwnerSeen, log: OwnedLog): Promise<boolean> {
    const claimed = await this.#ask((session) => this.#watch.claim(session, seen));
    this.#claimTrouble = this.#pollError;
    if (claimed === undefined) return false;
    await log.own(claimed, async () => {
      // The last commits of the former owner are copied, however long the database is away.
      let isUpdated: boolean | undefined;
      while (isUpdated !== true) isUpdated = await this.#ask((session) => this.#files.update(session).then(() => true));
      this.dropReplaced();
      const session = this.#session;
      this.#session = undefined;
      return { files: this.#files, session };
    });
    return true;
  }

  async #ask<T>(question: (session: DatabaseSession) => Promise<T>): Promise<T | undefined> {
    try {
      this.#session ??= await this.#connect();
      const answer = await question(this.#session);
      this.#pollError = "";
      return answer;
    } catch (error) {
      if (error instanceof HistoryChanged) throw error;
      if (!isOutage(error)) throw unavailable(error, this.#found.url);
      this.#pollError = troubleOf(error);
      this.close();
      await this.#found.url.ports.delay(4 * pollMs);
      return undefined;
    }
  }

  async #connect(): Promise<DatabaseSession> {
    const session = await DatabaseSession.open(this.#found.url, this.#watch.own);
    const timeline = await session.timeline();
    if (this.#timeline !== undefined && this.#timeline !== timeline) {
      session.close();
      throw new HistoryChanged();
    }
    this.#timeline = timeline;
    this.#watch.resetObservation();
    return session;
  }

  close(): void {
    this.#session?.close();
    this.#session = undefined;
  }
}
