/**
 * A connection between two processes of this machine that carries lines of JSON and, one way, open sockets: the old process of a node gives its
 * listeners and connections to the new one. Node offers this only between a process and its children; this file uses the same parts of it, the
 * handles below `net.Socket`. POSIX only. Knows nothing of what the messages mean.
 */
import { Socket } from "node:net";
import { LineChannel } from "./line-channel.ts";
import { type SocketHandle, handleOf } from "../server/paused-connections.ts";

interface PipeHandle extends SocketHandle {
  open(fd: number): number;
  writeUtf8String(request: { handle?: unknown } | null, text: string, sent?: SocketHandle): number;
}

type PipeConstructor = new (kind: number) => PipeHandle;

/** The kind of a pipe that carries handles. */
const withHandles = 2;

const withHandle = (handle: PipeHandle): Socket => new Socket({ handle, manualStart: true } as never);

export class HandleChannel<Sent extends object, Received extends object> extends LineChannel<Sent, Received> {
  readonly #socket: Socket;
  #sender: { readonly socket: Socket; next: SocketHandle | undefined } | undefined;

  /** `socket`: accepted by a server, or from `connectWithHandles`. */
  constructor(socket: Socket, onMessage: (message: Received, handle: SocketHandle | undefined) => void) {
    const arrived: SocketHandle[] = [];
    super(socket, (received) => {
      const { sent, ...message } = received as Received & { sent?: true };
      onMessage(message as Received, sent === true ? arrived.shift() : undefined);
    });
    this.#socket = socket;
    const own = handleOf(socket);
    // The other process may have gone already.
    if (own === null) return;
    // Node sets this property for each handle that arrives, perhaps several times before the bytes are passed on.
    Object.defineProperty(own, "pendingHandle", {
      set: (handle: SocketHandle | undefined) => void (handle && arrived.push(handle)),
    });
  }

  /**
   * The other process gets a copy of the handle. Resolves when this process may close its own. Only for the side that accepted the connection,
   * and only before it ends: see #openSender.
   */
  sendHandle(message: Sent, handle: SocketHandle): Promise<void> {
    if (!this.isOpen) return Promise.resolve();
    const sender = (this.#sender ??= this.#openSender());
    return new Promise((resolve) => {
      sender.next = handle;
      sender.socket.write(`${JSON.stringify({ ...message, sent: true })}\n`, () => resolve());
    });
  }

  /**
   * Sockets that a server accepts cannot carry handles, so this opens another one over the same descriptor. It is never closed, because that
   * would close the descriptor twice.
   */
  #openSender(): { readonly socket: Socket; next: SocketHandle | undefined } {
    const accepted = handleOf(this.#socket)!;
    const pipe = new (accepted.constructor as PipeConstructor)(withHandles);
    // The event loop watches a descriptor for one handle only. The new one never waits: it writes little at a time.
    accepted.readStop();
    const code = pipe.open(accepted.fd!);
    accepted.readStart();
    if (code !== 0) throw new Error(`a connection that carries sockets cannot be opened: ${code}`);
    const write = pipe.writeUtf8String;
    pipe.writeUtf8String = (request, text) => {
      const result = write.call(pipe, request, text, sender.next);
      // Node has put the sent handle there, and looks for the socket.
      if (request !== null) request.handle = pipe;
      return result;
    };
    const socket = withHandle(pipe);
    socket.on("error", () => {});
    const sender = { socket, next: undefined as SocketHandle | undefined };
    return sender;
  }
}

/** Connects to a socket of this machine. Undefined if nobody listens there. */
export function connectWithHandles(path: string): Promise<Socket | undefined> {
  const probe = new Socket();
  probe.on("error", () => {});
  probe.connect(path);
  const Pipe = handleOf(probe)!.constructor as PipeConstructor;
  probe.destroy();
  const socket = withHandle(new Pipe(withHandles));
  return new Promise((resolve) => {
    socket.once("error", () => resolve(undefined));
    socket.connect(path, () => resolve(socket));
  });
}
