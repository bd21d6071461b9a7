/**
 * The line on which a standby that asks for the node talks to the owner of the log (old-database.ts is the other side).
 * Without it, the owner stops for the standby, and clients are refused until that has begun.
 */
import type { Socket } from "node:net";
import { MaceKenError, messageOf } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { clearTimeout, setTimeout, wallMs } from "../../base/timers-node.ts";
import { type DirectServer, listenDirectly, type MeetingPoint } from "./direct-connection.ts";
import { LineChannel } from "./line-channel.ts";
import type { HttpAddresses } from "../server/node-http.ts";
import { answerHanded, answerMessage, type FromNew, type FromOld, type RequestTaker } from "./conversation.ts";

/** A connection on which the owner says nothing is one of several that it has tried. */
const silentMs = 5_000;

export class OwnerLine {
  /** When processes took over this node lately, this one included; in ms since 1970. */
  takenOver: readonly number[] = [];
  readonly #directory: string;
  readonly #onNote: (note: Note) => void;
  #server: Promise<DirectServer | undefined> | undefined;
  #channel: LineChannel<FromNew, FromOld> | undefined;
  /** The owner that was asked for the log. */
  #owner = "";
  /** What has been said last on the channel. */
  #phase: "nothing" | "read" | "end" | "ended" | "begun" = "nothing";
  /** Set when this process has begun. */
  #node: RequestTaker | undefined;
  #refusal: MaceKenError | undefined;
  #wake: () => void = () => {};

  /** `directory`: has the node's files when `open` is called. */
  constructor(directory: string, onNote: (note: Note) => void) {
    this.#directory = directory;
    this.#onNote = onNote;
  }

  /** Where this owner can connect; undefined if no port can be opened. `knownAddress`: one that this machine has. */
  async open(owner: string, knownAddress?: string): Promise<MeetingPoint | undefined> {
    this.#owner = owner;
    this.#phase = "nothing";
    this.#server ??= listenDirectly(this.#directory, (socket) => this.#opened(socket), knownAddress).catch(
      (error: unknown) => {
        const message = `the take-over will have a gap, because this process cannot open a port for the old one: ${messageOf(error)}`;
        return void this.#onNote({ level: "warn", message });
      },
    );
    return (await this.#server)?.at;
  }

  #opened(socket: Socket): void {
    socket.setTimeout(silentMs, () => socket.destroy());
    const channel: LineChannel<FromNew, FromOld> = new LineChannel(socket, (message) => {
      socket.setTimeout(0);
      this.#hear(channel, message);
    });
    channel.onClose(() => {
      if (channel !== this.#channel) return;
      this.#channel = undefined;
      this.#wake();
    });
  }

  #hear(channel: LineChannel<FromNew, FromOld>, message: FromOld): void {
    if ("ok" in message) {
      if (message.ok) return;
      const { code, message: text, remedy } = message.error;
      if (code === "MK_TAKE_OVER_REFUSED") this.#refusal = new MaceKenError(code, text, { remedy });
      else this.#noteNotYet(text);
    } else if (message.say === "read") {
      this.#channel = channel;
      this.#phase = "read";
      this.takenOver = message.takenOver;
    } else if (message.say === "ended") this.#phase = "ended";
    else if (message.say === "request") void answerHanded(message, this.#node!).then((answer) => channel.send(answer));
    else if (message.say === "busy") {
      this.#noteNotYet(message.why);
      channel.close();
    }
    this.#wake();
  }

  #noteNotYet(why: string): void {
    this.#onNote({ level: "info", message: `the process that has the node is asked again in some seconds: ${why}` });
  }

  get isOpen(): boolean {
    return this.#channel !== undefined;
  }

  /** Whether this owner has let go of the log. To everybody else it seems to live until its lease is over. */
  hasEnded(owner: string): boolean {
    return this.#phase === "ended" && owner === this.#owner;
  }

  /** Whether the owner is going to claim the log again if this process fails. */
  get isWanted(): boolean {
    return this.#channel !== undefined && this.#phase === "ended";
  }

  /** This process has caught up: asks the owner to end, if it is connected. `http`: where this process is going to answer requests. */
  isReady(rehearsedMs: number, http: HttpAddresses): void {
    if (this.#channel === undefined || this.#phase !== "read") return;
    this.#phase = "end";
    this.#channel.send({ say: "end", rehearsedMs, http });
  }

  /** Resolves after this time, or when the owner has said something. Errors: MK_TAKE_OVER_REFUSED. */
  async pause(mostMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, this.#phase === "ended" ? 0 : mostMs);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    if (this.#refusal !== undefined) throw this.#refusal;
  }

  /** The first record is durable. The owner passes requests on, and gets answers for clients that are still connected there. */
  begun(http: HttpAddresses, node: RequestTaker): void {
    this.#node = node;
    this.#phase = "begun";
    this.takenOver = [...this.takenOver, wallMs()];
    this.#channel?.send({ say: "begun", http, takesRequests: true });
    void this.#server?.then((server) => server?.close());
  }

  answer(request: number, outcome: Outcome<unknown>): void {
    this.#channel?.send(answerMessage(request, outcome));
  }

  close(): void {
    this.#channel?.close();
    void this.#server?.then((server) => server?.close());
  }
}
