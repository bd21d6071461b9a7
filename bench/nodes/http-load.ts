/**
 * The client process of the HTTP cases: as little as a client can do, so that the server is what is measured. One request at a
 * time on each connection, every one with an Idempotency-Key of its own unless the caller says otherwise.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { Load, type Extent, type LoadResult } from "../lib/load.ts";
import { obey } from "../lib/obey.ts";

const headEnd = Buffer.from("\r\n\r\n");
const lengthHeader = "content-length: ";

class HttpConnection {
  readonly #socket: Socket;
  #buffered: Buffer = Buffer.alloc(0);
  #answered: ((body: string) => void) | undefined;
  #failed: ((error: Error) => void) | undefined;

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  get localPort(): number {
    return this.#socket.localPort!;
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
    else this.#failed!(new Error(`${head.slice(0, 40)} ${body}`));
  }
}

let lastKey = 0;
let lastPort = 0;
let load: Load | undefined;
let open: HttpConnection[] = [];

/** They stay open for the next time: opening them is not what is measured. A server closes those that rest for long. */
async function connected(port: number, count: number): Promise<readonly HttpConnection[]> {
  if (port !== lastPort) for (const connection of open) connection.close();
  lastPort = port;
  open = open.filter(({ isOpen }) => isOpen);
  while (open.length < count) open.push(await HttpConnection.open(port));
  return open;
}

async function checkAnswer(answer: Promise<string>, expected: string): Promise<void> {
  const body = await answer;
  if (body === expected) return;
  load?.halt();
  throw new Error(`the answer is ${body}, but must be ${expected}`);
}

obey({
  /** `{key}` in path and body stands for one of so many names, or for one of the `names` of the connection. */
  async drive({
    port,
    path,
    body = "[1]",
    keys = 1,
    firstKey = 0,
    isRandom = false,
    names,
    expected,
    hasIdempotencyKeys = true,
    connections,
    ...extent
  }: {
    port: number;
    path: string;
    body?: string;
    keys?: number;
    /** The names before this one are left out when the names are taken in turn. */
    firstKey?: number;
    /** The names are chosen at random, and not in turn. */
    isRandom?: boolean;
    names?: readonly (readonly string[])[];
    /** The body that every answer must have, with `{key}` for the name. Any other body ends the load with an error. */
    expected?: string;
    hasIdempotencyKeys?: boolean;
    connections: number;
  } & Extent): Promise<LoadResult> {
    const lanes = await connected(port, connections);
    load = new Load((lane) => {
      const own = names?.[lane];
      lastKey++;
      const number = isRandom ? Math.floor(Math.random() * keys) : firstKey + (lastKey % (keys - firstKey));
      const name = own === undefined ? `key${number}` : own[lastKey % own.length]!;
      const key = hasIdempotencyKeys ? `${process.pid}-${lastKey}` : undefined;
      const answer = lanes[lane]!.post(path.replace("{key}", name), key, body.replace("{key}", name));
      return expected === undefined ? answer : checkAnswer(answer, expected.replace("{key}", name));
    });
    return load.run(connections, extent);
  },
  halt: () => load?.halt(),
  /** Of the connections, in their order. */
  ports: () => open.map(({ localPort }) => localPort),
});
