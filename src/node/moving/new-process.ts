/**
 * The new process of a node that another process still has: what its start (node.ts) needs, whichever way the node
 * comes. conversation.ts has the steps in order.
 */
import type { Outcome } from "../../base/rejection.ts";
import type { FoundLog } from "../../driver/node-log.ts";
import type { TimeOfStep } from "../../kernel/contract/kernel-input.ts";
import type { KernelEffect, Note } from "../../kernel/contract/kernel-effect.ts";
import type { Kernel } from "../../kernel/kernel.ts";
import type { KnownSegments } from "../../log/format/scan.ts";
import type { HostPort } from "../../transport/transport.ts";
import type { RequestTaker } from "./conversation.ts";
import type { SubmittedRequest } from "../http/http-edge.ts";
import type { HttpAddresses, HttpPort, NodeHttp } from "../server/node-http.ts";

/** The parts of the node that starts. */
export interface Successor {
  readonly kernel: Kernel;
  /** Another kernel with the same options, to try the first turn. */
  makeCopy(): Kernel;
  atStart(): TimeOfStep;
  /** Call it again when the log belongs to this process. `known`: what earlier calls have found. */
  openLog(known?: KnownSegments): FoundLog;
  /** Opens the ports for HTTP. Requests are refused with `lack` until the node is ready. Undefined if one is still in use. */
  listen(): Promise<HttpAddresses | undefined>;
  onNote(note: Note): void;
}

export interface TakenNode {
  readonly found: FoundLog;
  readonly effects: KernelEffect[];
}

export interface Predecessor {
  /** When processes of this node took over lately, this one included; in ms since 1970. */
  readonly takenOver: readonly number[];
  /** Why requests are refused while this process waits. */
  readonly lack?: string;
  /** Whether this process answers messages that only read while it waits. */
  readonly answersReads?: boolean;
  answerRead?(request: SubmittedRequest): Outcome<unknown>;
  /** How old its state is, in ms. */
  readonly ageMs?: number;
  /** Whether this process could take over at once. */
  readonly isClose?: boolean;
  /** Whether it is close, and the process that it follows is running. */
  readonly isHealthyStandby?: boolean;
  /** Reads what the other process may be changing: if it looks damaged, again. */
  read<T>(action: () => T): Promise<T>;
  /** Loads the node, and resolves when it is this process's. Errors: those of a start. */
  take(node: Successor): Promise<TakenNode>;
  /** The address that the other process has for this port, if this one is going to get it. */
  addressOf(port: HttpPort, wanted: HostPort): HttpAddresses[HttpPort];
  /** The first record is durable. `addresses`: where this process answers requests. `node` gets those that the other process has left. */
  begun(http: NodeHttp | undefined, addresses: HttpAddresses, node: RequestTaker): Promise<void>;
  /** For a request that came to the other process, where its client may still wait. */
  answer(request: number, outcome: Outcome<unknown>): void;
  /** If the node has not begun here, the other process goes on. Resolves when it does, so that the next start finds it. */
  close(): Promise<void>;
}

/** What a start has found of the other process is not true any more: the start begins again, with these options. */
export class StartAgain extends Error {
  readonly options: {
    readonly takeOver?: false;
    readonly waitForDirectoryMs?: number;
    /** Of a log in a database: this process is a standby. */
    readonly hasSeenOwner?: boolean;
  };

  constructor(options: StartAgain["options"] = {}) {
    super("the other process has changed");
    this.options = options;
  }
}
