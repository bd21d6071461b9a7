/** What the old and the new process of a node say to each other when one takes over from the other. */
import type { Outcome } from "../../base/rejection.ts";
import { encodeAnswer } from "../../turn/state/kept-answers.ts";
import { copiedBytes, copyValue } from "../../turn/state/payload.ts";
import type { HttpAddresses, HttpPort } from "../server/node-http.ts";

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
  | { readonly ok: false; readonly error: { readonly code: string; readonly message: string; readonly remedy: string } }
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
