/**
 * The new process's side of a handover or failover: the interface that its start (node.ts) uses, whichever way the node
 * comes. conversation.ts has the steps in order.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { FoundLog } from "../../driver/node-log.ts";
import type { TimeOfStep } from "../../kernel/contract/kernel-input.ts";
import type { KernelEffect, Note } from "../../kernel/contract/kernel-effect.ts";
import type { Kernel } from "../../kernel/kernel.ts";
import type { KnownSegments } from "../../log/format/scan.ts";
import type { SortedFiles } from "../../log/sorted/sorted-files.ts";
import type { HostPort } from "../../transport/transport.ts";
import type { RequestTaker } from "./conversation.ts";
import type { SubmittedRequest } from "../http/http-edge.ts";
import type { HttpAddresses, HttpPort, NodeHttp } from "../server/node-http.ts";
import type { OldLine } from "./old-line.ts";

/** The components of the node that is starting. */
export interface Successor {
  readonly kernel: Kernel;
  /** The reader of the kernel's sorted files. */
  readonly sorted?: Pick<SortedFiles, "forget"> | undefined;
  /** Makes another kernel with the same options, on which the first turn is tried. */
  makeCopy(): Kernel;
  atStart(): TimeOfStep;
  /** Opens the log. Call this again when the log belongs to this process. `known` is what earlier calls have found. */
  openLog(known?: KnownSegments): FoundLog;
  /**
   * Opens the HTTP ports, or returns undefined if one is still in use. Requests are refused with `unavailableReason` until the node
   * is ready.
   */
  listen(): Promise<HttpAddresses | undefined>;
  /**
   * Present if the node runs in the program's own server. Binds the ports that this process does not inherit, before it
   * disturbs the other one. Errors: MK_ADDRESS_IN_USE, MK_LISTEN_FAILED.
   */
  readonly bindPorts?: (() => Promise<HttpAddresses>) | undefined;
  onNote(note: Note): void;
}

export interface TakenNode {
  readonly found: FoundLog;
  readonly effects: KernelEffect[];
}

export interface Predecessor {
  /** Undefined unless the other process has offered a handover. */
  readonly line?: OldLine | undefined;
  /** Why requests are refused while this process waits. */
  readonly unavailableReason?: string;
  /** Whether this process answers messages that only read while it waits. */
  readonly answersReads?: boolean;
  answerRead?(request: SubmittedRequest): Outcome<unknown>;
  /** The age of this process's state, in ms. */
  readonly ageMs?: number;
  /** Whether this process could take over at once. */
  readonly isClose?: boolean;
  /** Whether this process has caught up, and the process that it follows is running. */
  readonly isHealthyStandby?: boolean;
  /** Reads files that the other process may be changing, and retries if they look damaged. Absent if the files are a private copy. */
  read?<T>(action: () => T): Promise<T>;
  /** Loads the node, and resolves when it belongs to this process. Errors: those of a start. */
  take(node: Successor): Promise<TakenNode>;
  /** Returns the other process's address for this port, if this process will inherit it. */
  addressOf?(port: HttpPort, wanted: HostPort): HttpAddresses[HttpPort];
  /**
   * Called when the first record is durable. `addresses` is where this process answers requests. `node` gets the
   * requests that the other process has left.
   */
  begun?(http: NodeHttp | undefined, addresses: HttpAddresses, node: RequestTaker): Promise<void>;
  /**
   * If the node has not begun here, the other process continues. This resolves when it does, so that the next start
   * finds it.
   */
  close?(): Promise<void>;
}

/** The error of an old process that cannot go on, because the new one has written to the log before it died. */
export function endedAfterFirstTurn(): MaceKenError {
  return new MaceKenError("MK_TAKE_OVER_FAILED", "the process that took over the node has ended after its first turn", {
    remedy: "Start the node again: nothing is lost.",
  });
}

/** The error of an old process that has given its ports away, if the new one then dies or hangs. */
export function failedAfterTakeOver(): MaceKenError {
  return new MaceKenError("MK_TAKE_OVER_FAILED", "the process that took over the node has died, or does not answer", {
    remedy: "Start the node again: nothing is lost.",
  });
}

/** Thrown if the other process has changed since the start found it. The start then begins again with these options. */
export class StartAgain extends Error {
  readonly options: {
    readonly takeOver?: false;
    readonly waitForDirectoryMs?: number;
    /** Whether this process is a standby of a log in a database. */
    readonly hasSeenOwner?: boolean;
  };

  constructor(options: StartAgain["options"] = {}) {
    super("the other process has changed");
    this.options = options;
  }
}
