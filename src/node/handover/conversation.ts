/**
 * The handover protocol, by which a node moves from an old process to a new one. Released versions speak the
 * same messages, so these never change, and a new message is sent only to a process that has offered to take it.
 *
 * 1. The new process asks for the node. On the same machine it uses the control socket (new-same-machine.ts and
 *    old-same-machine.ts). If the log is in a database it is a standby (new-database-standby.ts) and asks through the
 *    database; the old process then connects to it (new-database-line.ts and old-database.ts).
 * 2. "read": the old process keeps its segments and goes on working (old-process.ts). The new one loads the log beside
 *    it, and tries its first turn on a copy.
 * 3. "settle": the old process starts no new effects, lets the running ones finish (effects/effect-grace.ts), and says "settled".
 * 4. "end": the old process pauses its clients, makes everything durable, lets go of the log, and says "ended".
 * 5. The new process takes the log and reads the last turns. If it fails now, the old one takes the log back and goes
 *    on.
 * 6. "begun": its first record is durable. The old process gives it the listeners and connections, or passes requests
 *    on to the other machine, and ends when its last client has an "answer". It ends with an error if the channel closes
 *    before that without "leaving", and no process has the node.
 *
 * A node in the program's own server (server/program-server.ts) has a further step before the connections move:
 * "serving" says that the new program has come up. If it dies before that, the old process starts the node again from the
 * log (way-back.ts). The old server finishes its open requests, and sends each of their calls as a "request".
 *
 * The parts of a node go through these steps together (deployment-gate.ts). So an old part may be left with a "request"
 * for another part that was already paused, and gives it to its new process.
 */
import { MaceKenError, releaseTooOld } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { ExcessError, Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import {
  type OutsideRequest,
  type ReceivedRequest,
  readRequest,
  writeRequest,
} from "../../driver/parts/forwarded-frames.ts";
import { backpressureOutcome } from "../../kernel/contract/kernel-input.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { AcceptsAnswer } from "../../turn/contract/turn-input.ts";
import { encodeStoredOutcome } from "../../turn/state/kept-answers.ts";
import { unreadable } from "../../turn/state/payload.ts";
import { lostInJson } from "../http/http-answer.ts";
import { defaultHttpLimits } from "../http/http-limits.ts";
import type { HttpAddresses, HttpPort } from "../server/node-http.ts";
import type { SentError } from "../operators/control-socket.ts";

export type FromNew =
  | { readonly say: "settle" }
  /**
   * The new process is ready. Its checks and upgrade took `rehearsedMs`, and will take that long again. `http` is where
   * it will answer requests, if it is on another machine. `reversibleVersion` is the version of its app, if the old code
   * can go on after its first turn.
   */
  | {
      readonly say: "end";
      readonly rehearsedMs: number;
      readonly http?: HttpAddresses | undefined;
      readonly reversibleVersion?: number | undefined;
    }
  /**
   * The new process's first record is durable. `http` is where it answers the requests that the old process forwards.
   */
  | {
      readonly say: "begun";
      readonly http: HttpAddresses;
      readonly saysServing: boolean;
      /** 0.9.0 sends no "request" without the first, and expects no "received" or "leaving" without the second. */
      readonly takesRequests: true;
      readonly reports: true;
    }
  /** The program's server reads requests. It is sent if both processes have such a server. */
  | { readonly say: "serving" }
  | { readonly say: "received" }
  /** The new process ends without a failure: it was stopped, or a later one has taken over. */
  | { readonly say: "leaving" }
  /** Answers a request that came to the old process. `outcome` is encoded like a stored answer, in base64. */
  | { readonly say: "answer"; readonly request: number; readonly outcome: string };

export type Begun = Extract<FromNew, { say: "begun" }>;

export type FromOld =
  /** The answer to the command "take over". */
  | { readonly ok: true }
  | { readonly ok: false; readonly error: SentError }
  /**
   * The log may be read, because its segments stay. `bytes` is its approximate size. `takenOver` has the times of the
   * node's recent handovers, in ms since 1970.
   */
  | {
      readonly say: "read";
      readonly bytes: number;
      readonly http: HttpAddresses;
      readonly takenOver: readonly number[];
      /** Whether the node runs in the program's own server. */
      readonly hasServer: boolean;
      /** Whether that server has a handler for requests, and not only for WebSockets. */
      readonly hasRequestHandler: boolean;
      /** Asks for "received" when the new process has the listeners, and for "leaving". Releases before 0.9.0 lack it. */
      readonly wantsReports?: true;
      /** Offers the step "settle", which takes up to this long. */
      readonly effectGraceMs?: number | undefined;
    }
  | { readonly say: "settled" }
  /** The lock is free, or the log in a database may be claimed. `turn` is the last turn of the old process. */
  | { readonly say: "ended"; readonly turn: number }
  | { readonly say: "busy"; readonly why: string }
  | { readonly say: "listener"; readonly port: HttpPort }
  /** All listeners have been sent. */
  | { readonly say: "listen" }
  | { readonly say: "connection"; readonly port: HttpPort; readonly listener: number }
  | HandedRequest;

/** `bytes` is the request as parts forward it, in base64. */
export interface HandedRequest {
  readonly say: "request";
  readonly request: number;
  readonly bytes: string;
}

/** In base64, this many bytes still fit into a string of the engine. */
const maxHandedBytes = 400_000_000;

function tooLong(what: "call" | "answer", { length }: Uint8Array): MaceKenError {
  const message = `the ${what} has ${length} bytes, and a take-over passes on at most ${maxHandedBytes}`;
  const remedy = "Repeat the call in the new process, or divide it.";
  return new MaceKenError("MK_TOO_LARGE", message, { remedy, certainlyDidNotRun: what === "call" });
}

/** Errors: MK_VALUE_NOT_SENDABLE, MK_TOO_LARGE. */
export function requestMessage(request: number, asked: OutsideRequest, app: AppDefinition): HandedRequest {
  const writer = new Writer(1024);
  writeRequest(writer, asked, app);
  if (writer.length > maxHandedBytes) throw tooLong("call", writer.view());
  return { say: "request", request, bytes: writer.view().toBase64() };
}

/** The old process goes on when the channel closes. It can hand over to 0.9.0, which can hand over to this release. */
export function oldProcessTooOld(): MaceKenError {
  const remedy =
    "Take the node over with MaceKen 0.9.0 first. Or start this process with `--wait` instead of `--take-over`, and then stop the old one.";
  return releaseTooOld("the process that has the node", "it is not taken over, and goes on", remedy);
}

const acceptsJson: AcceptsAnswer = (value) => lostInJson(value, defaultHttpLimits.maxDepth);

/** Runs a request of the old process in the new one, and resolves with its outcome. */
export async function runHanded({ request, bytes }: HandedRequest, node: RequestTaker): Promise<Outcome<unknown>> {
  const { app } = node.kernel.view.options;
  let received: ReceivedRequest;
  try {
    received = readRequest(new Reader(Buffer.from(bytes, "base64")), request, acceptsJson, app);
  } catch (error) {
    if (!(error instanceof ExcessError)) throw error;
    return { ok: false, error: unreadable("the request", error) };
  }
  if (received.isAmbiguous) return backpressureOutcome(received.request, "the node is being upgraded");
  return node.submit(received.request);
}

export type Submit = (request: OutsideRequest, answered: (outcome: Outcome<unknown>) => void) => void;

export interface RequestTaker {
  readonly kernel: { readonly view: { readonly options: { readonly app: AppDefinition } } };
  /** The program's own server, if the node runs in one. */
  readonly server: { serving(expectsHandler: boolean): Promise<void> } | undefined;
  readonly hasEndedCleanly: boolean;
  submit(request: OutsideRequest): Promise<Outcome<unknown>>;
}

export function answerMessage(request: number, outcome: Outcome<unknown>): FromNew {
  const bytes = encodeStoredOutcome(outcome);
  if (bytes.length > maxHandedBytes) return answerMessage(request, { ok: false, error: tooLong("answer", bytes) });
  return { say: "answer", request, outcome: bytes.toBase64() };
}
