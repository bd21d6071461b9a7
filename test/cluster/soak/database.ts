/** A primary with a synchronous replica that all machines reach, and that can fail over any number of times. */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createPair, type PostgresPair, type PostgresServer, replicate } from "../../lib/postgres.ts";

export class Database {
  /** For --log. */
  readonly url: string;
  readonly #settings: Readonly<Record<string, string>>;
  readonly #folder: string;
  #primary: PostgresServer;
  #replica: PostgresServer;
  /** What has been asked for last. No question is under way in a failover. */
  #last: Promise<unknown> = Promise.resolve();

  private constructor(pair: PostgresPair, address: string, settings: Readonly<Record<string, string>>, folder: string) {
    this.url = `${pair.url.replaceAll("127.0.0.1", address)}?sslmode=disable`;
    this.#primary = pair.primary;
    this.#replica = pair.replica;
    this.#settings = settings;
    this.#folder = folder;
  }

  static async create(address: string): Promise<Database> {
    const folder = mkdtempSync(join(tmpdir(), "postgres-access-"));
    chmodSync(folder, 0o755);
    const access = join(folder, "pg_hba.conf");
    writeFileSync(access, `host all,replication all 127.0.0.0/8 trust\nhost all all ${address}/24 trust\n`);
    const settings = {
      listen_addresses: [...new Set(["127.0.0.1", address])].join(),
      hba_file: access,
      fsync: "off",
      max_wal_size: "256MB",
      // A checkpoint must not remove what a new replica has yet to fetch.
      wal_keep_size: "64MB",
    };
    return new Database(await createPair(settings), address, settings, folder);
  }

  #inTurn<T>(action: () => Promise<T>): Promise<T> {
    const result = this.#last.then(action);
    this.#last = result.catch(() => {});
    return result;
  }

  rows(statement: string): Promise<Record<string, unknown>[]> {
    return this.#inTurn(() => this.#primary.run(statement));
  }

  /** The primary crashes. Its replica is promoted, and gets a replica at the address of the former primary. */
  failOver(): Promise<void> {
    return this.#inTurn(async () => {
      const { port } = this.#primary;
      await this.#primary.remove();
      this.#primary = this.#replica;
      this.#primary.promote();
      this.#replica = await replicate(this.#primary, this.#settings, port);
    });
  }

  remove(): Promise<void> {
    return this.#inTurn(async () => {
      await Promise.allSettled([this.#primary.remove(), this.#replica.remove()]);
      rmSync(this.#folder, { recursive: true });
    });
  }
}
