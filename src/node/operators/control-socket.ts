/**
 * Connects the command line to a running node: a socket on this machine that takes one JSON request per line and
 * answers each with one line. Knows nothing about the content of requests. Only the same user may use it.
 *
 * The path of a socket has a maximum length, and data directories may have longer paths. So the socket lies in a
 * temporary directory, under a name made from the data directory's real path; a file in the data directory says where.
 */
import { once } from "node:events";
import { performance } from "node:perf_hooks";
import { chmodSync, lstatSync, realpathSync, rmSync } from "node:fs";
import { createServer, connect, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve as absolute } from "node:path";
import { attempt, MaceKenError, unlessThrown } from "../../base/error.ts";
import { setImmediate, delay } from "../../base/timers-node.ts";
import { contentHash } from "../../base/hash.ts";
import { lockOwner, nameOfOwner, ownerByFiles } from "../../log/disk/directory-lock-node.ts";
import { notedControlPath } from "../../log/disk/owner-file-node.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { type ErrorCode, errorCodes } from "../../base/error-codes.ts";
import { sendChecked } from "./release-check.ts";
import { randomName } from "../process/random-name.ts";
import { controlFileName, type LockOwner } from "../../log/disk/data-directory.ts";
import { isSamePath, publishFile } from "../../system/files.ts";
import { addressWithoutFile, hasSocketFiles, maxSocketPathBytes } from "../../system/local-sockets.ts";
import { hasProcessRoots } from "../../system/processes.ts";
import { silentProcessAdvice } from "../../system/shell.ts";

export interface ControlSocket {
  close(): Promise<void>;
}

/** What `handle` returns if the connection serves another purpose from then on. The request is answered with null. */
export class Conversation {
  readonly begin: (socket: Socket) => void;

  constructor(begin: (socket: Socket) => void) {
    this.begin = begin;
  }
}

const maxRequestBytes = 64 * 1024;
const maxAnswerBytes = 256 * 1024 * 1024;
const maxConnections = 16;
const idleMs = 60_000;
/** How long to wait for an answer: a suspended process accepts connections but never answers. */
const answerMs = 10_000;
/** A node takes commands a moment after it is ready, and later where the machine is busy. */
const reachableMs = 5_000;
const betweenTriesMs = 50;
const newline = 0x0a;
const maxPathBytes = maxSocketPathBytes();
const userFolder = `maceken-${process.getuid?.() ?? "user"}`;
const nameLength = 24;

/**
 * Opens the socket. Only for the node that has the directory's lock. `handle` returns a value that JSON can
 * represent, or throws. Does not keep the process alive. Errors: MK_LISTEN_FAILED.
 */
export async function startControlSocket(
  directory: string,
  handle: (request: unknown) => Promise<unknown>,
): Promise<ControlSocket> {
  const note = join(directory, controlFileName);
  const sockets = new Set<Socket>();
  let server: Server | undefined;
  try {
    const real = realpathSync(directory);
    const opened = await listenSomewhere(real, (socket) => serve(socket, real, handle, sockets));
    server = opened.server;
    publishFile(note, `${opened.path}\n`, 0o600);
  } catch (error) {
    server?.close();
    throw new MaceKenError("MK_LISTEN_FAILED", `the control socket cannot be opened: ${(error as Error).message}`, {
      cause: error,
      remedy: "Make the temporary directory writable, or set TMPDIR to one that is.",
    });
  }
  return {
    async close() {
      // If it stays, the file names a socket where nobody answers, as after a crash.
      attempt(() => rmSync(note, { force: true }));
      // The callback of `close` is not awaited, because it would wait for connections that a `Conversation` has taken over.
      server.close();
      for (const socket of sockets) socket.destroy();
      await new Promise<void>((resolve) => setImmediate(resolve));
    },
  };
}

/**
 * Sends one request to the node that is running on the directory. Returns undefined if no node can be reached. Throws
 * the MaceKenError that the node answers with, MK_RELEASE_TOO_OLD, or MK_NODE_SILENT if the node accepts the request but does not answer.
 */
export async function callControl(directory: string, request: unknown, waitMs = answerMs): Promise<unknown> {
  for (const path of controlPaths(directory)) {
    const send = (asked: unknown): Promise<unknown> => callAt(path, directory, asked, waitMs);
    const answer = await sendChecked(directory, request as object, send);
    if (answer !== undefined) return answer;
  }
  return undefined;
}

/**
 * Repeats `attempt` until it returns an answer, for a node that may have just started. Gives up after some seconds, and
 * at once if no process uses the directory or that one is not `worthWaiting` for. `owner` is then the process that
 * could not be reached.
 */
export async function untilReached<T>(
  directory: string,
  attempt: () => Promise<T | undefined>,
  worthWaiting: (owner: LockOwner) => boolean = () => true,
): Promise<{ readonly answer: T | undefined; readonly owner: LockOwner | undefined }> {
  const untilMs = performance.now() + reachableMs;
  for (;;) {
    const answer = await attempt();
    const owner = answer === undefined ? await lockOwner(directory) : undefined;
    if (owner === undefined || !worthWaiting(owner) || performance.now() > untilMs) return { answer, owner };
    await delay(betweenTriesMs);
  }
}

/** Where the node on the directory may listen. */
export function controlPaths(directory: string): string[] {
  const noted = notedControlPath(directory);
  if (noted === undefined) return [];
  return [...(otherRoot.test(directory) ? [] : [noted]), ...throughOwner(directory, noted)];
}

/** How a path begins that leads to the files as another process sees them. The rest is its real path there. */
const otherRoot = /^\/proc\/\d+\/root(?=\/)/;
const otherRootBytes = "/proc/4194304/root".length;

/** The request as the socket expects it. */
export function controlLine(directory: string, request: unknown): string {
  const real = otherRoot.test(directory) ? directory.replace(otherRoot, "") : realpathSync(directory);
  return `${JSON.stringify({ directory: real, request })}\n`;
}

/**
 * The same path as the node's process sees it, because a service may have a private temporary directory (systemd's
 * PrivateTmp). Only the service's user and root can access it this way.
 */
function throughOwner(directory: string, path: string): string[] {
  const pid = hasProcessRoots() ? ownerByFiles(directory).pid : null;
  const there = `/proc/${pid}/root${path}`;
  return pid === null || Buffer.byteLength(there) > maxPathBytes ? [] : [there];
}

/** Undefined if nobody listens there, or if it is the node of another directory. */
function callAt(path: string, directory: string, request: unknown, waitMs: number): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const socket = connect(path);
    const pieces: Buffer[] = [];
    let length = 0;
    let connected = false;
    socket.on("connect", () => {
      connected = true;
      socket.write(controlLine(directory, request));
      socket.setTimeout(waitMs, () => {
        reject(noAnswerError(directory, waitMs));
        socket.destroy();
      });
    });
    socket.on("data", (piece: Buffer) => {
      pieces.push(piece);
      length += piece.length;
      if (length > maxAnswerBytes)
        socket.destroy(
          new MaceKenError("MK_USAGE", `the answer is longer than ${maxAnswerBytes} bytes`, {
            remedy: "Ask for less, or stop the node: the command then reads its directory.",
          }),
        );
      else if (piece[piece.length - 1] === newline) {
        socket.destroy();
        resolve(Promise.resolve(Buffer.concat(pieces).toString("utf8")).then(valueOfAnswer));
      }
    });
    // If the node ends before we are connected, it counts as not running.
    socket.on("error", (error) =>
      !connected ? resolve(undefined) : reject(error instanceof MaceKenError ? error : ended(directory)),
    );
    socket.on("close", () => reject(ended(directory)));
  });
}

/** Returns the value in a node's answer, or undefined if it is the node of another directory. Throws the error that the node has answered with. */
export function valueOfAnswer(text: string): unknown {
  const answer = JSON.parse(text) as { ok: boolean; elsewhere?: boolean; value?: unknown; error?: SentError };
  if (answer.elsewhere === true) return undefined;
  if (answer.ok) return answer.value ?? null;
  throw errorOfNode(answer.error!, "MK_HANDLER_FAILED");
}

/** An error as it travels between processes. */
export interface SentError {
  readonly code: string;
  readonly message: string;
  readonly remedy: string;
  readonly details?: unknown;
}

/** `otherwise`: for a code that only another version knows. */
export function errorOfNode({ code, message, remedy, details }: SentError, otherwise: ErrorCode): MaceKenError {
  return new MaceKenError(Object.hasOwn(errorCodes, code) ? (code as ErrorCode) : otherwise, message, {
    details,
    remedy,
  });
}

/** The error for a process that exists but does not answer, with advice for the operator. */
function noAnswerError(directory: string, waitedMs: number): MaceKenError {
  const owner = ownerByFiles(directory);
  const { pid } = owner;
  return new MaceKenError(
    "MK_NODE_SILENT",
    `${nameOfOwner(owner)} uses ${directory} but has not answered for ${waitedMs / 1000} s: it is suspended, or busy with a long turn`,
    {
      details: { pid, ended: false },
      ...(pid === null ? {} : { remedy: silentProcessAdvice(pid) }),
    },
  );
}

/** The error for a node that ended before it answered. It is not known whether it carried out the request. */
function ended(directory: string): MaceKenError {
  const owner = ownerByFiles(directory);
  return new MaceKenError("MK_NODE_SILENT", `${nameOfOwner(owner)} on ${directory} ended before it answered`, {
    details: { pid: owner.pid, ended: true },
    remedy: "Start the node again and read its notes.",
  });
}

function serve(
  socket: Socket,
  directory: string,
  handle: (request: unknown) => Promise<unknown>,
  sockets: Set<Socket>,
): void {
  sockets.add(socket);
  socket.on("close", () => sockets.delete(socket));
  let waiting: Buffer = Buffer.alloc(0);
  let last: Promise<void> = Promise.resolve();
  socket.setTimeout(idleMs, () => socket.destroy());
  socket.unref();
  socket.on("error", () => socket.destroy());
  socket.on("data", (piece: Buffer) => {
    waiting = waiting.length === 0 ? piece : Buffer.concat([waiting, piece]);
    for (let end = waiting.indexOf(newline); end >= 0; end = waiting.indexOf(newline)) {
      const line = waiting.toString("utf8", 0, end);
      waiting = waiting.subarray(end + 1);
      // Answer in the order of the requests.
      last = last.then(async () => {
        const { text, conversation } = await answer(line, directory, handle);
        socket.write(`${text}\n`);
        if (conversation === undefined) return;
        sockets.delete(socket);
        socket.removeAllListeners("data").setTimeout(0);
        conversation.begin(socket);
      });
    }
    if (waiting.length > maxRequestBytes) socket.destroy();
  });
}

interface Answered {
  readonly text: string;
  readonly conversation?: Conversation;
}

async function answer(
  line: string,
  directory: string,
  handle: (request: unknown) => Promise<unknown>,
): Promise<Answered> {
  const asked = unlessThrown(SyntaxError, () => JSON.parse(line) as { directory?: unknown; request?: unknown } | null);
  if (asked === undefined) return failure(new MaceKenError("MK_USAGE", "the request is not JSON"));
  // A copy of a data directory names the socket of the original node, which must not answer for the copy.
  if (typeof asked?.directory !== "string" || !isSamePath(asked.directory, directory))
    return { text: JSON.stringify({ ok: false, elsewhere: true }) };
  return answerRequest(asked.request, handle);
}

/** Carries out the request, and returns its value or its MaceKenError as the text that `valueOfAnswer` reads. */
export async function answerRequest(
  request: unknown,
  handle: (request: unknown) => Promise<unknown>,
): Promise<Answered> {
  let value: unknown;
  try {
    value = (await handle(request)) ?? null;
  } catch (error) {
    // Only mistakes of the operator are answered. Any other error is a bug in MaceKen and ends the node, as everywhere.
    if (!(error instanceof MaceKenError)) throw error;
    return failure(error);
  }
  if (value instanceof Conversation) return { text: JSON.stringify({ ok: true, value: null }), conversation: value };
  try {
    return { text: JSON.stringify({ ok: true, value }) };
  } catch {
    return failure(
      new MaceKenError("MK_TOO_LARGE", "the answer is longer than a text can be", {
        remedy: "Ask for less, or stop the node: the command then reads its directory.",
      }),
    );
  }
}

function failure({ code, message, remedy, details }: MaceKenError): Answered {
  return { text: JSON.stringify({ ok: false, error: { code, message, remedy, details: details ?? null } }) };
}

/**
 * Listens in the first temporary directory where a socket can be created. If there is none, throws the error of the
 * first one.
 */
async function listenSomewhere(
  directory: string,
  connected: (socket: Socket) => void,
): Promise<{ readonly server: Server; readonly path: string }> {
  let refusal: unknown;
  for (const temporary of new Set(hasSocketFiles() ? temporaryDirectories() : [""])) {
    try {
      const path = socketPath(temporary, directory);
      // This process has the directory's lock, so a socket file here was left by a process that is gone.
      rmSync(path, { force: true });
      return { server: await listen(path, connected), path };
    } catch (error) {
      refusal ??= error;
    }
  }
  throw refusal;
}

/** The usual temporary directory comes last if `throughOwner` could not reach a socket there. */
function temporaryDirectories(): string[] {
  const usual = absolute(tmpdir());
  const bytes = otherRootBytes + Buffer.byteLength(join(usual, userFolder)) + 1 + nameLength;
  return hasProcessRoots() && bytes > maxPathBytes ? ["/tmp", usual] : [usual, "/tmp"];
}

async function listen(path: string, connected: (socket: Socket) => void): Promise<Server> {
  const server = createServer(connected);
  server.maxConnections = maxConnections;
  // A connection that cannot be accepted must not end the node.
  server.on("error", () => {});
  await once(server.listen({ path, exclusive: true }), "listening");
  try {
    if (hasSocketFiles()) chmodSync(path, 0o600);
    return server.unref();
  } catch (error) {
    server.close();
    throw error;
  }
}

/**
 * A path in a folder that only this user can enter. So no other user can connect between listen and chmod, or put their
 * own socket there.
 */
function socketPath(temporary: string, directory: string): string {
  const name = contentHash(directory).slice(0, nameLength);
  if (!hasSocketFiles()) return addressWithoutFile(`maceken-control-${name}`)!;
  const folder = join(temporary, userFolder);
  // Check the length before anything is created there.
  const bytes = Buffer.byteLength(join(folder, name));
  if (bytes > maxPathBytes)
    throw new Error(`its path in ${temporary} would have ${bytes} bytes, and ${maxPathBytes} is the most`);
  new NodeDisk().makeDirectory(folder);
  const found = lstatSync(folder);
  const ours = found.isDirectory() && found.uid === process.getuid?.() && (found.mode & 0o077) === 0;
  // If another user created the folder first, a name that they cannot guess is just as good.
  return ours ? join(folder, name) : join(temporary, `maceken-${randomName("hex")}`);
}
