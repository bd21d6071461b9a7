/**
 * A DuckDB in this process's memory, with a copy of some tables. It never installs or loads an extension, and once it is sealed, a statement
 * can neither read nor write a file. Rows reach it as parameters, so no file with them is left if the process is killed, unless
 * DuckDB had run short of memory.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type * as DuckDb from "@duckdb/node-api";
import { attempt, MaceKenError, messageOf } from "../../base/error.ts";
import { jsonRowWriter } from "./cells.ts";
import type { Column, SpooledTable } from "./table.ts";

export type DuckDbApi = typeof DuckDb;

const packageName = "@duckdb/node-api";
/** One statement inserts about this many characters of rows. */
const insertLength = 1024 * 1024;
const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** It is looked for beside maceken, and then in the current folder's project. Errors: MK_PACKAGE_MISSING. */
function requireDuckDb(neededBy: string): DuckDbApi {
  let cause: unknown;
  for (const from of [import.meta.url, join(process.cwd(), "package.json")]) {
    try {
      return createRequire(from)(packageName) as DuckDbApi;
    } catch (error) {
      const isAbsent = messageOf(error).startsWith(`Cannot find module '${packageName}'`);
      if (!isAbsent) cause = error;
    }
  }
  const why = cause === undefined ? "" : `, which cannot be loaded: ${messageOf(cause).split("\n", 1)[0]}`;
  throw new MaceKenError("MK_PACKAGE_MISSING", `${neededBy} needs the package ${packageName}${why}`, {
    remedy: `npm install ${packageName}`,
    cause,
  });
}

export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

export function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/** The type in which a column is stored. One without values holds texts. */
export function storedType({ type }: Column): string {
  return type.replace("NULL", "VARCHAR");
}

export class MemoryDatabase {
  readonly api: DuckDbApi;
  readonly connection: DuckDb.DuckDBConnection;
  readonly #instance: DuckDb.DuckDBInstance;

  constructor(api: DuckDbApi, instance: DuckDb.DuckDBInstance, connection: DuckDb.DuckDBConnection) {
    this.#instance = instance;
    this.api = api;
    this.connection = connection;
  }

  /** `neededBy` names the command in the error. Errors: MK_PACKAGE_MISSING. */
  static async open(neededBy: string): Promise<MemoryDatabase> {
    const api = requireDuckDb(neededBy);
    const instance = await api.DuckDBInstance.create(":memory:", {
      autoinstall_known_extensions: "false",
      autoload_known_extensions: "false",
      allow_community_extensions: "false",
      // By default it would spill into the current folder, which may be the data directory.
      temp_directory: "",
    });
    const connection = await instance.connect();
    await connection.run("SET GLOBAL TimeZone = 'UTC'");
    return new MemoryDatabase(api, instance, connection);
  }

  close(): void {
    this.connection.closeSync();
    this.#instance.closeSync();
  }

  /** During `action`, DuckDB moves what exceeds `maxBytes` into a private folder in `parent`. The folder is removed at a signal too. */
  async withMemoryLimit<T>(maxBytes: number, parent: string, action: () => Promise<T>): Promise<T> {
    let folder: string;
    try {
      folder = mkdtempSync(join(parent, "maceken-sql-"));
    } catch {
      return action(); // On a read-only file system, everything stays in memory.
    }
    const remove = (): void => {
      for (const signal of signals) process.off(signal, onSignal);
      // Windows keeps the files that DuckDB still has open.
      attempt(() => rmSync(folder, { recursive: true, force: true }));
    };
    const onSignal = (signal: NodeJS.Signals): void => {
      remove();
      process.kill(process.pid, signal);
    };
    for (const signal of signals) process.on(signal, onSignal);
    try {
      await this.connection.run(`SET temp_directory = ${quoteText(folder)}`);
      await this.connection.run(`SET memory_limit = '${Math.ceil(maxBytes / 1024)} KiB'`);
      return await action();
    } finally {
      remove();
    }
  }

  /** Copies the rows into a new table. `name` is SQL. */
  async load(name: string, table: SpooledTable): Promise<void> {
    const { columns } = table;
    const declared = columns.map((column) => `${quoteName(column.name)} ${storedType(column)}`);
    await this.connection.run(`CREATE TABLE ${name} (${declared.join(", ")})`);
    const keys = columns.map((_, index) => `c${index}`);
    const shape = JSON.stringify([Object.fromEntries(columns.map((column, i) => [keys[i], storedType(column)]))]);
    const insert = `INSERT INTO ${name} SELECT r.* FROM (SELECT unnest(from_json_strict($1, '${shape}')) AS r)`;
    const jsonOf = jsonRowWriter(keys);
    let rows = "";
    for (const batch of table.batches({ forUtf8: true })) {
      rows += (rows === "" ? "" : ",") + batch.map(jsonOf).join(",");
      if (rows.length < insertLength) continue;
      await this.connection.run(insert, [`[${rows}]`]);
      rows = "";
    }
    if (rows !== "") await this.connection.run(insert, [`[${rows}]`]);
  }

  /** From now on, statements see only the tables, and cannot change that. */
  async seal(): Promise<void> {
    await this.connection.run("SET enable_external_access = false");
    await this.connection.run("SET lock_configuration = true");
  }
}
