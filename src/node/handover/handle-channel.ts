/**
 * A channel between two processes of this machine that carries lines of JSON and, in one direction, file descriptors:
 * the old process of a node passes its listeners and connections to the new one. The new one answers each connection
 * with the message "received". The channel needs POSIX, and interprets no other message.
 */
import type { Socket } from "node:net";
import { MaceKenError } from "../../base/error.ts";
import { clearTimeout, setTimeout } from "../../base/timers-node.ts";
import { canPassSockets } from "../../system/processes.ts";
import { controlLine, controlPaths } from "../operators/control-socket.ts";
import { LineChannel } from "./line-channel.ts";
import {
  createHandleReceiver,
  type HandleSender,
  onHandleReceived,
  openHandleSender,
  type SocketHandle,
} from "../server/socket-internals.ts";

/** The operating system limits how many sockets may be in transit. */
const maxInFlight = 32;
/** A process that takes nothing for this long hangs. It is longer than a turn may take by default. Tests shorten it. */
export const stallTimeout: { ms: number } = { ms: 40_000 };

type Carrying<Message> = Message & { readonly sent?: true };

/** The side of the new process. */
export class ReceivingChannel<Sent extends object, Received extends object> extends LineChannel<Sent, Received> {
  /** `socket` comes from `askWithHandles`. A handle is missing if this process has no descriptor left for it. */
  constructor(socket: Socket, onMessage: (message: Received, handle: SocketHandle | undefined) => void) {
    const arrived: SocketHandle[] = [];
    super(socket, (message: Carrying<Received>) => onMessage(message, message.sent ? arrived.shift() : undefined));
    onHandleReceived(socket, (handle) => arrived.push(handle));
  }
}

/** The side of the old process. */
export class SendingChannel<Sent extends object, Received extends object> extends LineChannel<Sent, Received> {
  /** Whether the channel was closed because the other process hangs. */
  hasStalled = false;
  readonly #sender: HandleSender;
  /** How many messages "received" are still to come. */
  #inFlight = 0;

  /** `accepted` was accepted by a server, and is not usable afterwards. */
  constructor(accepted: Socket, onMessage: (message: Received) => void) {
    const sender = openHandleSender(accepted);
    super(sender.socket, (message) => {
      if ("say" in message && message.say === "received") this.#inFlight--;
      else onMessage(message);
    });
    this.#sender = sender;
    sender.socket.unref();
  }

  /** Sends a copy of the handle, and resolves when this process may close its own. */
  async sendHandle(message: Sent, handle: SocketHandle): Promise<void> {
    const line = `${JSON.stringify({ ...message, sent: true })}\n`;
    const detach = this.#sender.attach(line, handle);
    await this.#unlessStalled(new Promise((resolve) => this.write(line, resolve)));
    detach();
  }

  /** Like `sendHandle`, but also waits while too many connections are on their way. */
  async sendConnection(message: Sent, handle: SocketHandle): Promise<void> {
    this.expectReceipt();
    await this.sendHandle(message, handle);
    await this.#unlessStalled(this.#drainTo(maxInFlight - 1));
  }

  expectReceipt(): void {
    this.#inFlight++;
  }

  /** Resolves when the other process has received everything, or is gone. Closing the channel earlier would lose connections. */
  allReceived(): Promise<void> {
    return this.#unlessStalled(this.#drainTo(0));
  }

  async #drainTo(inFlight: number): Promise<void> {
    while (this.#inFlight > inFlight && this.isOpen) await this.news();
  }

  /** Its timer also keeps this process alive, whose listeners may be closed. An exit would reset the connections on their way. */
  async #unlessStalled(step: Promise<void>): Promise<void> {
    const timer = setTimeout(() => {
      this.hasStalled = true;
      this.close();
    }, stallTimeout.ms);
    await step;
    clearTimeout(timer);
  }
}

/** Sends the command to the process that has the directory. Returns undefined if none listens. Errors: MK_USAGE. */
export async function askWithHandles(directory: string, command: string): Promise<Socket | undefined> {
  if (!canPassSockets())
    throw new MaceKenError("MK_USAGE", "a process can take over from another one on Linux and macOS only", {
      remedy: "Start with `--wait`, and then stop the old process.",
    });
  for (const path of controlPaths(directory)) {
    const socket = createHandleReceiver(path);
    const isConnected = await new Promise((resolve) =>
      socket.once("error", () => resolve(false)).connect(path, () => resolve(true)),
    );
    if (!isConnected) continue;
    socket.write(controlLine(directory, { command }));
    return socket;
  }
  return undefined;
}

export function takeOverFailed(why: string): MaceKenError {
  return new MaceKenError("MK_TAKE_OVER_FAILED", `the node could not be taken over: ${why}`);
}
