/** A minimal HTTP client for loopback: one connection that stays open, with one request at a time. Bodies of requests must be ASCII. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";

const headEnd = Buffer.from("\r\n\r\n");
const lengthHeader = "content-length: ";

/** An answer whose status is not 200. */
export class StatusError extends Error {
  readonly status: number;

  constructor(status: number, body: string) {
    super(`status ${status}: ${body}`);
    this.status = status;
  }
}

export class HttpConnection {
  readonly #socket: Socket;
  #buffered: Buffer = Buffer.alloc(0);
  #answered: ((body: string) => void) | undefined;
  #failed: ((error: Error) => void) | undefined;

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on("data", (data: Buffer) => this.#received(data));
    socket.on("close", () => this.#failed?.(new Error("the server closed the connection")));
    socket.on("error", (error) => this.#failed?.(error));
  }

  static async open(port: number): Promise<HttpConnection> {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true });
    await once(socket, "connect");
    return new HttpConnection(socket);
  }

  post(path: string, key: string | undefined, body: string): Promise<string> {
    if (!this.isOpen) return Promise.reject(new Error("the connection is closed"));
    return new Promise((resolve, reject) => {
      this.#answered = resolve;
      this.#failed = reject;
      const keyHeader = key === undefined ? "" : `idempotency-key: ${key}\r\n`;
      const head = `POST ${path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: ${body.length}\r\n${keyHeader}\r\n`;
      this.#socket.write(head + body);
    });
  }

  close(): void {
    this.#failed = undefined;
    this.#socket.destroy();
  }

  #received(data: Buffer): void {
    this.#buffered = this.#buffered.length === 0 ? data : Buffer.concat([this.#buffered, data]);
    const end = this.#buffered.indexOf(headEnd);
    if (end < 0) return;
    const head = this.#buffered.toString("latin1", 0, end).toLowerCase();
    const at = head.indexOf(lengthHeader);
    const length = Number.parseInt(head.slice(at + lengthHeader.length), 10);
    if (this.#buffered.length < end + 4 + length) return;
    const body = this.#buffered.toString("utf8", end + 4, end + 4 + length);
    this.#buffered = Buffer.alloc(0);
    if (head.startsWith("http/1.1 200")) this.#answered!(body);
    else this.#failed!(new StatusError(Number(head.split(" ")[1]), body));
  }
}

/** Runs `work` on `count` new connections at once, and closes them afterwards. */
export async function onConnections(
  port: number,
  count: number,
  work: (connection: HttpConnection) => Promise<void>,
): Promise<void> {
  const connections = await Promise.all(Array.from({ length: count }, () => HttpConnection.open(port)));
  try {
    await Promise.all(connections.map(work));
  } finally {
    for (const connection of connections) connection.close();
  }
}
