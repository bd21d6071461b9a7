/**
 * The new process's side of a handover between machines: the channel from a standby to the owner of the log
 * (old-database.ts is the other side). Without this channel the owner just stops, and clients are refused until the
 * standby has begun.
 */
import type { Socket } from "node:net";
import { performance } from "node:perf_hooks";
import { MaceKenError, messageOf } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { clearTimeout, setTimeout, wallMs } from "../../base/timers-node.ts";
import { type DirectServer, listenDirectly, type MeetingPoint } from "./direct-connection.ts";
import type { DeploymentGate } from "./deployment-gate.ts";
import { Settling } from "./settling.ts";
import { LineChannel } from "./line-channel.ts";
import type { HttpAddresses } from "../server/node-http.ts";
import {
  answerMessage,
  endConversation,
  type FromNew,
  type FromOld,
  type HandedRequest,
  oldProcessTooOld,
  type RequestTaker,
  runHanded,
  sayBegun,
} from "./conversation.ts";
import type { Rehearsal } from "./way-back.ts";

/** A connection that stays silent for this time is closed, because the owner tries several addresses and uses one. */
const silentMs = 5_000;

export class OwnerLine {
  /** The times of this node's recent handovers, including this one, in ms since 1970. */
  takenOver: readonly number[] = [];
  handOverMs: number | undefined;
  #askedToEndAtMs = 0;
  readonly #directory: string;
  readonly #onNote: (note: Note) => void;
  #server: Promise<DirectServer | undefined> | undefined;
  #channel: LineChannel<FromNew, FromOld> | undefined;
  /** The owner that was asked for the log. */
  #owner = "";
  /** The last message on the channel. */
  #phase: "nothing" | "read" | "end" | "ended" | "begun" = "nothing";
  /** Set when this process has begun, which means that its first record is durable. */
  #node: RequestTaker | undefined;
  #read: Extract<FromOld, { say: "read" }> | undefined;
  #settling: Settling | undefined;
  #refusal: MaceKenError | undefined;
  #wake: () => void = () => {};

  /** `directory` must have the node's files when `open` is called. */
  constructor(directory: string, onNote: (note: Note) => void) {
    this.#directory = directory;
    this.#onNote = onNote;
  }

  /**
   * Returns where this owner can connect, or undefined if no port can be opened. `knownAddress` is an address that this
   * machine has.
   */
  async open(owner: string, knownAddress?: string): Promise<MeetingPoint | undefined> {
    this.#owner = owner;
    this.#phase = "nothing";
    this.#server ??= listenDirectly(this.#directory, (socket) => this.#opened(socket), knownAddress).catch(
      (error: unknown) => {
        const message = `the take-over will have a gap, because this process cannot open a port for the old one: ${messageOf(error)}`;
        this.#onNote({ level: "warn", message });
        return undefined;
      },
    );
    return (await this.#server)?.at;
  }

  #opened(socket: Socket): void {
    socket.setTimeout(silentMs, () => socket.destroy());
    const channel: LineChannel<FromNew, FromOld> = new LineChannel(socket, (message) => {
      socket.setTimeout(0);
      this.#onMessage(channel, message);
    });
    channel.onClose(() => {
      if (channel !== this.#channel) return;
      this.#channel = undefined;
      this.#wake();
    });
  }

  #onMessage(channel: LineChannel<FromNew, FromOld>, message: FromOld): void {
    if ("ok" in message) {
      if (message.ok) return;
      const { code, message: text, remedy } = message.error;
      if (code === "MK_TAKE_OVER_REFUSED") this.#refusal = new MaceKenError(code, text, { remedy });
      else this.#noteNotYet(text);
    } else if (message.say === "read" && message.wantsReports !== true) {
      this.#refusal = oldProcessTooOld();
      channel.close();
    } else if (message.say === "read") {
      this.#channel = channel;
      this.#phase = "read";
      this.takenOver = message.takenOver;
      this.#read = message;
      this.#settling = new Settling(message.effectGraceMs, () => channel.send({ say: "settle" }));
    } else if (message.say === "settled") this.#settling?.settled();
    else if (message.say === "ended") this.#phase = "ended";
    else if (message.say === "request") this.#run(message);
    else if (message.say === "busy") {
      this.#noteNotYet(message.why);
      channel.close();
    }
    this.#wake();
  }

  #run(handed: HandedRequest): void {
    const { request } = handed;
    void runHanded(handed, this.#node!).then((outcome) => this.answer(request, outcome));
  }

  #noteNotYet(why: string): void {
    this.#onNote({ level: "info", message: `the process that has the node is asked again in some seconds: ${why}` });
  }

  get isOpen(): boolean {
    return this.#channel !== undefined;
  }

  /**
   * Returns whether this owner has let go of the log. To all other processes it seems alive until its lease expires.
   */
  hasEnded(owner: string): boolean {
    return this.#phase === "ended" && owner === this.#owner;
  }

  /** Whether the owner is going to claim the log again if this process fails. */
  get isWanted(): boolean {
    return this.#channel !== undefined && this.#phase === "ended";
  }

  /**
   * Asks the owner to settle and then to end, if it is connected. Call this in each round in which this process has caught up.
   * `http` is where this process will answer requests.
   */
  isReady(gate: DeploymentGate | undefined, rehearsal: Rehearsal, http: HttpAddresses): void {
    if (this.#channel === undefined || this.#phase !== "read" || !this.#settling!.mayEnd(gate)) return;
    const { reversibleVersion } = rehearsal;
    const rehearsedMs = gate?.firstTurnsMs ?? rehearsal.rehearsedMs;
    this.#phase = "end";
    this.#askedToEndAtMs = performance.now();
    this.#channel.send({ say: "end", rehearsedMs, http, reversibleVersion });
  }

  /** Resolves after this time, or when the owner has sent a message. Errors: MK_TAKE_OVER_REFUSED, MK_RELEASE_TOO_OLD. */
  async pause(timeoutMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, this.#phase === "ended" ? 0 : timeoutMs);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    if (this.#refusal !== undefined) throw this.#refusal;
  }

  /**
   * Tells the owner that the first record is durable. The owner then forwards requests, and gets the answers for
   * clients that are still connected to it.
   */
  begun(http: HttpAddresses, node: RequestTaker): void {
    this.#node = node;
    if (this.#phase === "ended") this.handOverMs = performance.now() - this.#askedToEndAtMs;
    this.#phase = "begun";
    this.takenOver = [...this.takenOver, wallMs()];
    sayBegun((message) => this.#channel?.send(message), http, node, this.#read);
    void this.#server?.then((server) => server?.close());
  }

  answer(request: number, outcome: Outcome<unknown>): void {
    this.#channel?.sendLazily(() => answerMessage(request, outcome));
  }

  async close(): Promise<void> {
    void this.#server?.then((server) => server?.close());
    if (this.#channel !== undefined) await endConversation(this.#channel, this.#node);
  }
}
