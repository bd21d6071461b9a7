/** Notes for the operator about connections, and about peers that stay away. Decides nothing. */
import { errorCodes } from "../../base/error-codes.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { rareNotes } from "../../observe/format/rare-notes.ts";
import { setTimeout } from "../../base/timers-node.ts";

const maxIntervalMs = 10 * 60_000;

interface Fields {
  readonly peer?: string;
  readonly connection?: number;
}

/**
 * Adds the remote address to notes about connections, and limits how often notes about strangers (connections of no
 * known peer) appear. Each kind of note is limited separately, so that a port scanner cannot hide other notes.
 */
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
    this.#rare.getOrInsertComputed(kind, () => rareNotes(this.#onNote, { maxIntervalMs }))(note);
  }
}

const warnAfterMs = 60_000;

interface AbsentPeersOptions {
  /** The peers that were configured without an address. */
  readonly peers: readonly string[];
  /** Whether their addresses are discovered through the database of the log. */
  readonly seeks?: boolean;
  /** Where peers connect, as people write it; undefined when this node does not listen. */
  readonly listen: string | undefined;
  /** Whether the peer is neither connected nor resting after a connection. */
  isAway(peer: string): boolean;
  onNote(note: Note): void;
  /** Runs `action` after so many ms; default: a timer that does not keep the process alive. */
  readonly later?: (action: () => void, afterMs: number) => unknown;
}

/**
 * Warns about peers that have no address here and so have to connect to this node: at once if they cannot, because this
 * node does not listen, and after a while if they have not. Otherwise nothing would ever be reported when both sides
 * wait for each other.
 */
export function watchAbsentPeers({
  peers,
  seeks = false,
  listen,
  isAway,
  onNote,
  later = (action, afterMs) => setTimeout(action, afterMs).unref(),
}: AbsentPeersOptions): void {
  const warn = (peer: string, message: string, remedy: string): void =>
    onNote({ level: "warn", message, fields: { peer, remedy } });
  if (listen === undefined) {
    for (const peer of peers)
      warn(
        peer,
        `this node and ${peer} cannot connect: ${peer} has no address here, and this node does not listen`,
        `Give --peer ${peer}=HOST:PORT, or --listen HOST:PORT and this node's address to ${peer}.`,
      );
    return;
  }
  later(() => {
    for (const peer of peers.filter(isAway))
      warn(
        peer,
        `${peer} has not connected for ${warnAfterMs / 1000} s: it has no address here${seeks ? " or in the database" : ""}, so it has to connect to ${listen}`,
        `Check that ${peer} runs with ${seeks ? "the same --log and --peer NAME" : "--peer NAME=HOST:PORT"} of this node, or give its address here: --peer ${peer}=HOST:PORT.`,
      );
  }, warnAfterMs);
}
