/**
 * Keeps a node's private key out of the server's log, which may get the parameters of any statement, but never a
 * result. The server generates a one-time pad and returns it. The key travels combined with the pad, and the statement
 * that stores it removes the pad.
 */
import type { FilePiece } from "./commit-plan.ts";
import type { DatabaseSession } from "./session.ts";

const beginning = Buffer.from("-----BEGIN ");
const maxBytes = 16 * 1024;

export function isKey({ position, bytes }: FilePiece): boolean {
  return position === 0 && bytes.length <= maxBytes && bytes.subarray(0, beginning.length).equals(beginning);
}

const makePad = `SELECT set_config('maceken.pad', string_agg(encode(sha256(uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid())), 'hex'), ''), false) AS pad
  FROM generate_series(0, $1::int / 32)`;

/** Returns the bytes to send instead of `key` in the next statement of this session. */
export async function padded(session: DatabaseSession, key: Buffer, timeoutMs: number): Promise<Buffer> {
  const { rows } = await session.query(makePad, [key.length], timeoutMs);
  const pad = Buffer.from(rows[0]!["pad"] as string, "hex");
  return Buffer.from(key.map((byte, at) => byte ^ pad[at]!));
}

/**
 * Returns the SQL expression for the key. Only bit strings have an exclusive or, and their binary form begins with four
 * bytes of length.
 */
export function unpadded(parameter: string): string {
  const pad = `left(current_setting('maceken.pad'), 2 * length(${parameter}::bytea))`;
  return `substring(varbit_send(('x' || encode(${parameter}::bytea, 'hex'))::varbit # ('x' || ${pad})::varbit) FROM 5)`;
}
