/**
 * A channel between two processes of this machine that carries lines of JSON and, in one direction, file descriptors:
 * the old process of a node passes its listeners and connections to the new one. It needs POSIX, and does not interpret
 * the messages.
 */
import type { Socket } from "node:net";
import { LineChannel } from "./line-channel.ts";
import {
  createHandleReceiver,
  type HandleSender,
  onHandleReceived,
  openHandleSender,
  type SocketHandle,
} from "../server/socket-internals.ts";

export class HandleChannel<Sent extends object, Received extends object> extends LineChannel<Sent, Received> {
  readonly #socket: Socket;
  #sender: HandleSender | undefined;

  /** `socket` was accepted by a server, or comes from `connectWithHandles`. */
  constructor(socket: Socket, onMessage: (message: Received, handle: SocketHandle | undefined) => void) {
    const arrived: SocketHandle[] = [];
    super(socket, (received) => {
      const { sent, ...message } = received as Received & { sent?: true };
      onMessage(message as Received, sent === true ? arrived.shift() : undefined);
    });
    this.#socket = socket;
    onHandleReceived(socket, (handle) => arrived.push(handle));
  }

  /**
   * Sends a copy of the handle, and resolves when this process may close its own. Only the side that accepted the
   * connection can do this.
   */
  sendHandle(message: Sent, handle: SocketHandle): Promise<void> {
    if (!this.isOpen) return Promise.resolve();
    this.#sender ??= openHandleSender(this.#socket);
    return this.#sender(`${JSON.stringify({ ...message, sent: true })}\n`, handle);
  }
}

/** Connects to a socket of this machine. Returns undefined if no process listens there. */
export function connectWithHandles(path: string): Promise<Socket | undefined> {
  const socket = createHandleReceiver(path);
  return new Promise((resolve) => {
    socket.once("error", () => resolve(undefined));
    socket.connect(path, () => resolve(socket));
  });
}
