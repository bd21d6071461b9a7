/**
 * How a node moves from an old process to a new one, and what the two say to each other. Released versions speak the
 * same messages, so these never change.
 *
 * 1. The new process asks for the node. On the same machine it uses the control socket (new-same-machine.ts and
 *    old-same-machine.ts). If the log is in a database it is a standby (new-database-standby.ts) and asks through the
 *    database; the old process then connects to it (new-database-line.ts and old-database.ts).
 * 2. "read": the old process keeps its segments and goes on working (old-process.ts). The new one loads the log beside
 *    it, and tries its first turn on a copy.
 * 3. "end": the old process pauses its clients, makes everything durable, lets go of the log, and says "ended".
 * 4. The new process takes the log and reads the last turns. If it fails now, the old one takes the log back and goes
 *    on.
 * 5. "begun": its first record is durable. The old process gives it the listeners and connections, or passes requests
 *    on to the other machine, and ends when its last client has an "answer".
 */
import type { Outcome } from "../../base/rejection.ts";
import { encodeAnswer } from "../../turn/state/kept-answers.ts";
import { copiedBytes, copyValue } from "../../turn/state/payload.ts";
import type { HttpAddresses, HttpPort } from "../server/node-http.ts";
import type { SentError } from "../operators/control-socket.ts";

export type FromNew =
  /**
   * The new process is ready. It has needed `rehearsedMs` for the checks and the upgrade, and will need that again. `http`: where it will answer
   * requests, if it is on another machine.
   */
  | { readonly say: "end"; readonly rehearsedMs: number; readonly http?: HttpAddresses }
  /** Its first record is durable. `http`: where it answers the requests that the old process passes on. */
  | { readonly say: "begun"; readonly http: HttpAddresses }
  | { readonly say: "received" }
  /** To a request that came to the old process. `outcome`: in base64, as answers are stored. */
  | { readonly say: "answer"; readonly request: number; readonly outcome: string };

export type FromOld =
  /** The answer to the command "take over". */
  | { readonly ok: true }
  | { readonly ok: false; readonly error: SentError }
  /** The log may be read: its segments stay. `bytes`: about how long it is; `takenOver`: when processes of this node took over lately, in ms since 1970. */
  | {
      readonly say: "read";
      readonly bytes: number;
      readonly http: HttpAddresses;
      readonly takenOver: readonly number[];
    }
  /** The lock is free, and this is the last turn. On another machine: the log may be claimed. */
  | { readonly say: "ended"; readonly turn: number }
  | { readonly say: "busy"; readonly why: string }
  | { readonly say: "listener"; readonly port: HttpPort }
  /** These were all listeners. */
  | { readonly say: "listen" }
  | { readonly say: "connection"; readonly port: HttpPort; readonly listener: number };

export function answerMessage(request: number, outcome: Outcome<unknown>): FromNew {
  copyValue(outcome.ok ? outcome.value : outcome.error, "answer");
  const bytes = encodeAnswer(outcome, copiedBytes());
  return { say: "answer", request, outcome: Buffer.from(bytes).toString("base64") };
}
