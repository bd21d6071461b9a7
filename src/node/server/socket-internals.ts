/**
 * Every use of Node's private socket interfaces. Node has no public way to pass open sockets between unrelated processes, or to accept a
 * connection without reading from it. `test/node/socket-internals.test.ts` names each interface that a new version of Node lacks.
 */
import type { IncomingMessage, Server as HttpServer, ServerResponse } from "node:http";
import { type Server, Socket } from "node:net";
import type { HostPort } from "../../transport/transport.ts";

/** The native object below a socket or a server. It can be sent to another process, and passed to `server.listen`. */
export interface SocketHandle {
  close(): void;
}

interface NativeHandle extends SocketHandle {
  readonly fd: number;
  onconnection?(status: number, connection: SocketHandle): void;
  readStart(): void;
  readStop(): void;
}

interface PipeHandle extends NativeHandle {
  open(fd: number): number;
  writeUtf8String(request: { handle?: unknown } | null, text: string, sent?: SocketHandle): number;
}

type PipeConstructor = new (type: number) => PipeHandle;

/** The type of a pipe that carries handles: `PipeConstants.IPC` in Node. */
const ipcPipe = 2;

function nativeOf(owner: Socket | Server): NativeHandle | null {
  return (owner as unknown as { readonly _handle: NativeHandle | null })._handle;
}

/** Returns null once the socket or server is closed. */
export function handleOf(owner: Socket | Server): SocketHandle | null {
  return nativeOf(owner);
}

/** Leaves all further bytes in the operating system. `socket.pause()` would go on reading into a buffer. */
export function stopReading(socket: Socket): void {
  nativeOf(socket)?.readStop();
}

export function startReading(socket: Socket): void {
  nativeOf(socket)?.readStart();
}

/** Changes the option `pauseOnConnect` of a server that exists already. */
export function setPauseOnConnect(server: Server, pauseOnConnect: boolean): void {
  Object.assign(server, { pauseOnConnect });
}

/**
 * Returns those of the `open` connections on which no part of a request has arrived since the last answer. Only Node's parser knows them, and
 * it reveals them only by destroying them.
 */
export function idleConnections(server: HttpServer, open: ReadonlySet<Socket>): Socket[] {
  const idle: Socket[] = [];
  for (const socket of open)
    socket.destroy = () => {
      idle.push(socket);
      return socket;
    };
  server.closeIdleConnections();
  for (const socket of open) delete (socket as Partial<Socket>).destroy;
  // Node counts a connection as idle while the end of a long answer is still in its buffer.
  return idle.filter((socket) => responseOf(socket) === undefined);
}

interface HttpSocket {
  readonly _httpMessage?: ServerResponse | null;
  readonly parser?: { readonly incoming: IncomingMessage | null } | null;
}

/** Returns the response that the connection has not sent completely, if there is one. */
export function responseOf(socket: Socket): ServerResponse | undefined {
  return (socket as HttpSocket)._httpMessage ?? undefined;
}

/** Whether the head of a further request has arrived on the connection of this one. */
export function hasLaterRequest(request: IncomingMessage): boolean {
  const latest = (request.socket as HttpSocket | null)?.parser?.incoming ?? request;
  return latest !== request;
}

/** The head that the response has sent, or "". `getHeader` does not know the headers that were passed to `writeHead`. */
export function sentHeadOf(response: ServerResponse): string {
  return (response as { readonly _header?: string | null })._header ?? "";
}

/** Whether the connection has left HTTP for another protocol, such as WebSocket. */
export function isUpgraded(socket: Socket): boolean {
  return (socket as HttpSocket).parser === null;
}

/** Whether the first `listen` of the server still waits for the address of its host name. Node counts the calls of `listen` and `close` from 1. */
export function isAboutToListen(server: Server): boolean {
  return !server.listening && (server as { readonly _listeningId?: number })._listeningId === 2;
}

/** Passes each connection of a listening server to `take`, unread and without a `Socket`. A connection that cannot be accepted is dropped. */
export function interceptConnections(server: Server, take: (connection: SocketHandle) => void): void {
  nativeOf(server)!.onconnection = (status, connection) => {
    if (status === 0) take(connection);
  };
}

/** Makes the server treat the connection as one that it has accepted. Returns false if the server is closed. */
export function injectConnection(server: Server, connection: SocketHandle): boolean {
  const listener = nativeOf(server);
  listener?.onconnection?.(0, connection);
  return listener !== null;
}

/** Makes the server listen without binding a port, as the workers of `node:cluster` do. It then reports this address as its own. */
export function listenWithoutPort(server: Server, { host, port }: HostPort): void {
  const succeed = (): number => 0;
  const getsockname = (into: object): number => {
    Object.assign(into, { address: host, port });
    return 0;
  };
  const handle = { listen: succeed, close: succeed, ref: succeed, unref: succeed, getsockname };
  Object.assign(server, { _handle: handle });
  (server as unknown as { _listen2(): void })._listen2();
}

function socketOver(handle: PipeHandle): Socket {
  return new Socket({ handle, manualStart: true } as never);
}

/** Returns an unconnected Unix socket that can receive handles. `path` is where it is going to connect. */
export function createHandleReceiver(path: string): Socket {
  // Node does not export the class of pipes, so it is taken from a socket that has begun to connect.
  const probe = new Socket();
  probe.on("error", () => {});
  probe.connect(path);
  const Pipe = nativeOf(probe)!.constructor as PipeConstructor;
  probe.destroy();
  return socketOver(new Pipe(ipcPipe));
}

/** Calls `take` for each handle that arrives on the socket, before the bytes that were sent with it are emitted. */
export function onHandleReceived(socket: Socket, take: (handle: SocketHandle) => void): void {
  const pipe = nativeOf(socket);
  // The other process may have gone already.
  if (pipe === null) return;
  // Node sets this property for each handle that arrives, perhaps several times before the bytes are passed on.
  Object.defineProperty(pipe, "pendingHandle", {
    set(handle: SocketHandle | undefined): void {
      if (handle) take(handle);
    },
  });
}

export interface HandleSender {
  readonly socket: Socket;
  /**
   * Makes the next write of this text carry a copy of the handle. Call the returned function when that write has ended.
   * Closing the handle takes effect only then, because a write that waits would read its freed memory.
   */
  attach(text: string, handle: SocketHandle): () => void;
}

/**
 * A Unix socket that a server has accepted cannot carry handles, so this destroys it, and opens one that can over the same descriptor.
 * The two cannot work side by side, because the event loop watches a descriptor for one handle only.
 */
export function openHandleSender(accepted: Socket): HandleSender {
  const pipe = reopenForHandles(accepted);
  accepted.destroy();
  if (pipe === undefined) return { socket: accepted, attach: () => () => {} };
  const attached: { readonly text: string; readonly handle: SocketHandle }[] = [];
  const write = pipe.writeUtf8String;
  pipe.writeUtf8String = (request, text) => {
    const result = write.call(pipe, request, text, text === attached[0]?.text ? attached.shift()!.handle : undefined);
    // Node has put the sent handle there, and expects the pipe when the write completes.
    if (request !== null) request.handle = pipe;
    return result;
  };
  return {
    // Writes that wait must not be merged, because each carries its own handle.
    socket: Object.assign(socketOver(pipe), { _writev: undefined }),
    attach(text, handle) {
      attached.push({ text, handle });
      return postponeClose(handle);
    },
  };
}

/** Returns undefined if the connection has ended, or still has something to write. */
function reopenForHandles(accepted: Socket): PipeHandle | undefined {
  if (!accepted.writable || accepted.writableLength > 0) return undefined;
  const native = nativeOf(accepted)!;
  const pipe = new (native.constructor as PipeConstructor)(ipcPipe);
  native.readStop();
  const code = pipe.open(native.fd);
  if (code !== 0) throw new Error(`a connection that carries sockets cannot be opened: ${code}`);
  // The first handle is never closed, because that would close the descriptor twice.
  Object.assign(accepted, { _handle: null });
  return pipe;
}

function postponeClose(handle: SocketHandle): () => void {
  const { close } = handle;
  let closing: Parameters<typeof close> | undefined;
  handle.close = (...given) => {
    closing = given;
  };
  return () => {
    handle.close = close;
    if (closing !== undefined) handle.close(...closing);
  };
}
