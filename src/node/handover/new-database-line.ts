/**
 * The new process's side of a handover between machines: the channel from a standby to the owner of the log
 * (old-database.ts is the other side). Without this channel the owner just stops, and clients are refused until the
 * standby has begun.
 */
import type { Socket } from "node:net";
import { MaceKenError, messageOf } from "../../base/error.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { type DirectServer, listenDirectly, type MeetingPoint } from "./direct-connection.ts";
import type { DeploymentGate } from "./deployment-gate.ts";
import { LineChannel } from "./line-channel.ts";
import type { HttpAddresses } from "../server/node-http.ts";
import { type FromNew, type FromOld, oldProcessTooOld, type RequestTaker } from "./conversation.ts";
import type { Rehearsal } from "./way-back.ts";
import { OldLine } from "./old-line.ts";
import { Pause } from "../process/node-time.ts";

/** A connection that stays silent for this time is closed, because the owner tries several addresses and uses one. */
const silentMs = 5_000;

export class OwnerLine {
  /** The owner that has connected last. Its channel may have closed since. */
  old: OldLine | undefined;
  readonly #directory: string;
  readonly #onNote: (note: Note) => void;
  #server: Promise<DirectServer | undefined> | undefined;
  /** The owner that was asked for the log. */
  #owner = "";
  #refusal: MaceKenError | undefined;
  readonly #pause = new Pause();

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
    this.old = undefined;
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
    channel.onClose(() => this.#pause.end());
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
    } else if (message.say === "read") this.old = new OldLine(channel, message);
    else if (message.say === "busy") {
      this.#noteNotYet(message.why);
      channel.close();
    } else this.old?.onMessage(message);
    this.#pause.end();
  }

  #noteNotYet(why: string): void {
    this.#onNote({ level: "info", message: `the process that has the node is asked again in some seconds: ${why}` });
  }

  get isOpen(): boolean {
    return this.old?.channel.isOpen === true;
  }

  /**
   * Returns whether this owner has let go of the log. To all other processes it seems alive until its lease expires.
   */
  hasEnded(owner: string): boolean {
    return this.old?.phase === "ended" && owner === this.#owner;
  }

  /**
   * Asks the owner to settle and then to end. Call this in each round in which it is connected and this process has caught up.
   * `http` is where this process will answer requests.
   */
  isReady(gate: DeploymentGate | undefined, rehearsal: Rehearsal, http: HttpAddresses): void {
    if (this.old?.phase === "read" && this.old.mayEnd(gate)) this.old.askToEnd(gate, rehearsal, http);
  }

  /** Resolves after this time, or when the owner has sent a message. Errors: MK_TAKE_OVER_REFUSED, MK_RELEASE_TOO_OLD. */
  async pause(timeoutMs: number): Promise<void> {
    await this.#pause.for(this.old?.phase === "ended" ? 0 : timeoutMs);
    if (this.#refusal !== undefined) throw this.#refusal;
  }

  /**
   * Tells the owner that the first record is durable. The owner then forwards requests, and gets the answers for
   * clients that are still connected to it.
   */
  begun(http: HttpAddresses, node: RequestTaker): void {
    this.old?.begun(http, node);
    void this.#server?.then((server) => server?.close());
  }

  async close(): Promise<void> {
    void this.#server?.then((server) => server?.close());
    await this.old?.close();
  }
}
