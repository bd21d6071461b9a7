/**
 * Adds the remote address to notes about connections, and limits how often notes about strangers appear. Each kind of
 * note is limited separately, so that a port scanner cannot hide other notes. Decides nothing about a connection.
 */
import { errorCodes } from "../../base/error-codes.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { rareNotes } from "../../observe/words/rare-notes.ts";

const longestPauseMs = 10 * 60_000;

interface Fields {
  readonly peer?: string;
  readonly connection?: number;
}

export class ConnectionNotes {
  readonly #onNote: (note: Note) => void;
  /** Limited notes by error code, of which there are few. */
  readonly #rare = new Map<string, (note: Note) => void>();

  constructor(onNote: (note: Note) => void) {
    this.#onNote = onNote;
  }

  /** Passes on any note of the kernel. */
  note(note: Note, addressOf: (connection: number) => string | undefined): void {
    const { connection, ...fields } = (note.fields ?? {}) as Fields;
    if (connection === undefined) return this.#onNote(note);
    const told = { ...note, fields: { ...fields, address: addressOf(connection) } };
    if (fields.peer === undefined) this.stranger(told);
    else this.#onNote(told);
  }

  stranger(note: Note): void {
    // A stranger can send any text as a code.
    const kind = Object.hasOwn(errorCodes, note.code ?? "") ? note.code! : "";
    let rare = this.#rare.get(kind);
    if (rare === undefined) this.#rare.set(kind, (rare = rareNotes(this.#onNote, { longestPauseMs })));
    rare(note);
  }
}
