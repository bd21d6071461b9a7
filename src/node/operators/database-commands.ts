/**
 * Carries operators' commands from any machine to a node whose log is in PostgreSQL. The command inserts a row into `maceken_commands` and notifies
 * the owner of the log, which takes the row, answers it as its control socket would, and stores the answer. The two machines need not reach each other.
 *
 * Anybody who can connect to the database can send and hear notifications, so these carry no content. The authority is the right to write to the table.
 */
import { randomUUID } from "node:crypto";
import { MaceKenError, messageOf, unlessThrown } from "../../base/error.ts";
import { withSession } from "../../database/claim.ts";
import { isOutage, unavailable } from "../../database/failures.ts";
import { parseLogUrl } from "../../database/log-url.ts";
import type { OwnedLog } from "../../database/owned-log.ts";
import { DatabaseSession, type Row } from "../../database/session.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { answerMs, hasTable, hintTableError, makeTable } from "../discovery/hint-tables.ts";
import { answerRequest, valueOfAnswer } from "./control-socket.ts";

export const commandsTable = `CREATE TABLE IF NOT EXISTS maceken_commands (
  id uuid PRIMARY KEY,
  node text COLLATE "C" NOT NULL,
  owner text NOT NULL,
  sent timestamptz NOT NULL DEFAULT now(),
  request text NOT NULL,
  is_taken boolean NOT NULL DEFAULT false,
  answer text
);`;

/** A request that the node has not taken in this time is withdrawn, and is never carried out. */
const takeTimeoutMs = 5_000;
const pollMs = 50;

/** A table counts only if it belongs to a role that may write the logs. Otherwise any role that may create tables could command the node. */
const take = `UPDATE maceken_commands SET is_taken = true WHERE NOT is_taken AND id = (
  SELECT id FROM maceken_commands WHERE node = $1 AND owner = $2 AND NOT is_taken AND sent > now() - interval '${takeTimeoutMs} ms'
    AND EXISTS (SELECT FROM maceken_nodes WHERE node = $1 AND owner = $2)
    AND (SELECT has_table_privilege(relowner, 'maceken_nodes', 'UPDATE') FROM pg_class WHERE oid = 'maceken_commands'::regclass)
  ORDER BY sent LIMIT 1
) RETURNING id, request`;

/** Removes the rows that were left behind because the sending process was killed. */
const deleteExpired = "DELETE FROM maceken_commands WHERE sent < now() - interval '1 min'";

const insert = `INSERT INTO maceken_commands (id, node, owner, request) SELECT $1, node, owner, $3 FROM maceken_nodes WHERE node = $2`;
const notify =
  "SELECT pg_notify('maceken', json_build_object('commandFor', owner)::text) FROM maceken_nodes WHERE node = $1";

/** The side of the node. It has a connection only while it answers. */
export class CommandInbox {
  readonly #log: Pick<OwnedLog, "found" | "owner">;
  readonly #handle: (request: unknown) => Promise<unknown>;
  readonly #onNote: (note: Note) => void;
  #isAnswering = false;
  #isNotified = false;
  #noted = "";

  constructor(
    log: Pick<OwnedLog, "found" | "owner">,
    handle: (request: unknown) => Promise<unknown>,
    onNote: (note: Note) => void,
  ) {
    this.#log = log;
    this.#handle = handle;
    this.#onNote = onNote;
  }

  /** Call it for each notification. Rejects only for a bug in a command. */
  async check(): Promise<void> {
    this.#isNotified = true;
    if (this.#isAnswering) return;
    this.#isAnswering = true;
    while (this.#isNotified) {
      this.#isNotified = false;
      const session = await DatabaseSession.open(this.#log.found.url, "maceken commands").catch(this.#failed);
      if (session !== undefined) await this.#answerAll(session).finally(() => session.close());
    }
    this.#isAnswering = false;
  }

  async #answerAll(session: DatabaseSession): Promise<void> {
    const values = [this.#log.found.node, this.#log.owner];
    // The node makes the table, so that its own role can use it whichever role the operator has.
    const deleted = await makeTable(session, "maceken_commands", commandsTable)
      .then(() => session.query(deleteExpired, [], answerMs))
      .catch(this.#failed);
    if (deleted === undefined) return;
    for (;;) {
      const taken = await session.query(take, values, answerMs).catch(this.#failed);
      const row = taken?.rows[0];
      if (row === undefined) return;
      // Text that is not JSON is treated like an unknown command.
      const request: unknown = unlessThrown(SyntaxError, () => JSON.parse(row["request"] as string));
      const { text } = await answerRequest(request, this.#handle);
      const store = "UPDATE maceken_commands SET answer = $2 WHERE id = $1";
      await session.query(store, [row["id"], text], answerMs).catch(this.#failed);
    }
  }

  /** An outage is noted elsewhere, and the command reports that it got no answer. */
  readonly #failed = (cause: unknown): undefined => {
    if (isOutage(cause)) return;
    const { url } = this.#log.found;
    const { code, message, remedy } = unavailable(hintTableError(cause, url, "maceken_commands"), url) as MaceKenError;
    if (message === this.#noted) return;
    this.#noted = message;
    this.#onNote({
      level: "warn",
      code,
      message: `commands from other machines cannot reach this node: ${message}`,
      fields: { remedy },
    });
  };
}

export type SentCommand = { readonly answer: unknown } | { readonly whyNotSent: string };

/**
 * Sends one request to the process that owns the node's log. Throws the MaceKenError that the node answers with, or MK_NODE_SILENT if it is not
 * known whether the request was carried out. Further errors: those of connecting to the database.
 */
export function sendThroughDatabase(log: string, node: string, request: unknown): Promise<SentCommand> {
  const url = parseLogUrl(log);
  return withSession(url, 0, async (session) => {
    const id = randomUUID();
    try {
      if (!(await ensureTable(session, node)))
        return {
          whyNotSent:
            "it has not created the table maceken_commands, which needs the right to do so, and MaceKen 0.9.0 or later",
        };
      await session.query(insert, [id, node, JSON.stringify(request)], answerMs);
    } catch (error) {
      if (isOutage(error)) throw outcomeUnknown(node, `the database failed: ${messageOf(error)}`);
      return { whyNotSent: `${url.shown} refuses it: ${messageOf(error)}` };
    }
    const text = await awaitAnswer(session, node, id).catch((error: unknown) => {
      throw error instanceof MaceKenError ? error : outcomeUnknown(node, `the database failed: ${messageOf(error)}`);
    });
    if (text !== undefined) return { answer: valueOfAnswer(text) };
    const causes = "it is busy, suspended, older than MaceKen 0.9.0, or may not use the table maceken_commands";
    return { whyNotSent: `it has not taken the command for ${takeTimeoutMs / 1_000} s: ${causes}` };
  });
}

/** Asks the node to create the table if it is missing. Returns whether it is there. */
async function ensureTable(session: DatabaseSession, node: string): Promise<boolean> {
  const { ports } = session;
  const untilMs = ports.nowMs() + takeTimeoutMs;
  while (!(await hasTable(session, "maceken_commands"))) {
    if (ports.nowMs() > untilMs) return false;
    await session.query(notify, [node], answerMs);
    await ports.delay(5 * pollMs);
  }
  return true;
}

/** Removes the row. Returns undefined if the request was withdrawn before the node took it. */
async function awaitAnswer(session: DatabaseSession, node: string, id: string): Promise<string | undefined> {
  const remove = async (condition: string): Promise<Row | undefined> => {
    const statement = `DELETE FROM maceken_commands WHERE id = $1 AND ${condition} RETURNING answer`;
    return (await session.query(statement, [id], answerMs)).rows[0];
  };
  const { ports } = session;
  const sentMs = ports.nowMs();
  await session.query(notify, [node], answerMs);
  for (;;) {
    await ports.delay(pollMs);
    const answered = await remove("answer IS NOT NULL");
    if (answered !== undefined) return answered["answer"] as string;
    const waitedMs = ports.nowMs() - sentMs;
    if (waitedMs > takeTimeoutMs && (await remove("NOT is_taken")) !== undefined) return undefined;
    if (waitedMs > takeTimeoutMs + answerMs)
      throw outcomeUnknown(node, `it has not answered for ${Math.round(waitedMs / 1_000)} s`);
  }
}

function outcomeUnknown(node: string, why: string): MaceKenError {
  return new MaceKenError("MK_NODE_SILENT", `${node} was sent a command through its database, but ${why}`, {
    remedy: "`maceken status` shows whether the node runs, and its notes say why it is slow.",
  });
}
