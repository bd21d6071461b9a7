/** Classifies the errors of PostgreSQL, `pg` and the network: whether to retry, and what an operator can do. */
import { MaceKenError, messageOf } from "../base/error.ts";
import type { LogUrl } from "./log-url.ts";

function codeOf(error: unknown): string {
  const { code } = (error ?? {}) as { readonly code?: unknown };
  return typeof code === "string" ? code : "";
}

/** Returns the SQLSTATE of an error that the server has sent, and an empty string for any other error. */
export function errorStateOf(error: unknown): string {
  return /^(?!E)[0-9A-Z]{5}$/.test(codeOf(error)) ? codeOf(error) : "";
}

/**
 * Returns whether the same statement may succeed later, on this server or another. That holds for anything but a
 * mistake in the statement, the tables or the permissions.
 */
export function isOutage(error: unknown): boolean {
  return !(error instanceof MaceKenError) && !/^(?:0A|2[236]|3F|42|54)/.test(errorStateOf(error));
}

export function troubleOf(error: unknown): string {
  return messageOf(error) || codeOf(error) || "the connection was lost";
}

export const poolerRemedy =
  "Connect to the database directly, or through a pooler in session mode. A pooler in transaction mode does not work: PgBouncer with pool_mode = transaction, Supabase's port 6543, Neon's hosts with -pooler.";

/**
 * Each pattern is matched against an error's code and message. The message is needed because errors of `pg` and of this
 * room have no code.
 */
const remedies: readonly (readonly [RegExp, string])[] = [
  [/^(?:26000|42P05) /, poolerRemedy],
  [
    /^28P01 |^(?:08P01)? .*(?:password|SASL)/,
    "Correct the user in --log, or its password in PGPASSWORD, ~/.pgpass or the URL.",
  ],
  [/^28000 /, "Correct the user or sslmode in --log, or let this user connect from this machine (pg_hba.conf)."],
  [/^3D000 /, "Create the database, or correct its name in --log."],
  [/^3F000 /, "Create the schema that search_path names in --log or PGOPTIONS, and let the user of --log use it."],
  [
    /^42501 /,
    "Grant the user of --log what the message names: `maceken explain MK_DATABASE_TABLE` lists what it needs.",
  ],
  [/^42/, "Compare the tables with those in `maceken explain MK_DATABASE_TABLE`."],
  [
    /^25006 /,
    "The database is read-only. Switch default_transaction_read_only off; providers set it when the disk is full.",
  ],
  [/^53100 /, "Make room on the database's disk."],
  [
    /^53300 /,
    "Raise max_connections or the role's connection limit. Each process of a node needs up to six connections.",
  ],
  [/^ERR_TLS_CERT_ALTNAME_INVALID /, "Name the server in --log as its certificate does."],
  [/^CERT_(?:HAS_EXPIRED|NOT_YET_VALID) /, "Renew the server's certificate, or correct this machine's clock."],
  [
    /^\w*(?:CERT|UNABLE_TO_VERIFY)/,
    "Add sslmode=verify-full&sslrootcert=FILE to --log, with the certificate of the authority that signed the server's. pg checks it with sslmode=require too.",
  ],
  [
    /^ .*does not support SSL/,
    "Switch ssl on in the server. If you trust the network with the node's data and private key, add sslmode=disable to --log.",
  ],
  [/^(?:ENOENT|EACCES|EISDIR) .*(?:open|read)/, "Correct the file that sslrootcert, sslcert or sslkey names in --log."],
  [/^(?:ENOTFOUND|EAI_AGAIN) /, "Correct the host in --log. With --wait the node waits until the name is known."],
  [
    /^ several servers may be the primary/,
    "Name only the present primary and its replicas in --log, or grant its user EXECUTE on pg_current_wal_lsn() and pg_walfile_name(pg_lsn).",
  ],
  [/^ .*are replicas/, "Name the primary in --log too, or promote a replica. With --wait the node waits for that."],
  [
    /^ .*wait for a replica/,
    "Start a replica that synchronous_standby_names names. With --wait the node waits for it.",
  ],
  [/^55P03 |^ .*has locked/, "End the transaction that has the lock. With --wait the node waits for that."],
];

/** Wraps an error in MK_DATABASE_UNAVAILABLE, with the remedy that fits it. */
export function unavailable(error: unknown, { shown }: LogUrl): unknown {
  if (error instanceof MaceKenError) return error;
  const text = `${codeOf(error)} ${messageOf(error)}`;
  return new MaceKenError("MK_DATABASE_UNAVAILABLE", `${shown}: ${troubleOf(error)}`, {
    cause: error,
    remedy:
      remedies.find(([form]) => form.test(text))?.[1] ??
      "Start the database, or correct --log. With --wait the node waits for it.",
  });
}
