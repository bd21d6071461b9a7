/**
 * A persistent HTTP/1.1 connection with one request at a time. It exists because `node:http` takes several times as long for a request
 * as a node takes to answer it. It follows no redirection, and keeps only the beginning of a body.
 */
import { connect, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { failureText } from "../../transport/host-lookup.ts";

export interface HttpReply {
  readonly status: number;
  /** The status line and the headers, in lower case. */
  readonly head: string;
  /** Empty if the status is 200. */
  readonly body: string;
}

export interface NoReply {
  readonly status: undefined;
  readonly reason: string;
  /** False if there was no connection, so that the request cannot have arrived. */
  readonly mayHaveArrived: boolean;
}

const maxHeadBytes = 64 * 1024;
const maxBodyBytes = 64 * 1024;
const noBytes: Buffer = Buffer.alloc(0);

export function headerIn(head: string, name: string): string | undefined {
  const at = head.indexOf(`\r\n${name}:`);
  if (at < 0) return undefined;
  const end = head.indexOf("\r\n", at + 2);
  return head.slice(at + name.length + 3, end < 0 ? undefined : end).trim();
}

export class ImportConnection {
  readonly #socket: Socket;
  #isConnected = false;
  #done: ((reply: HttpReply | NoReply) => void) | undefined;
  #buffered = noBytes;
  /** What the next bytes are. A body is `content`, or a sequence of `size`, `chunk` and `chunkEnd`, followed by `trailer`. */
  #state: "head" | "content" | "size" | "chunk" | "chunkEnd" | "trailer" = "head";
  /** The bytes that are left of the content or the chunk. It is infinite for a body that ends with the connection. */
  #leftBytes = 0;
  #status = 0;
  #head = "";
  #body = noBytes;

  constructor({ protocol, hostname, port }: URL) {
    const isSecure = protocol === "https:";
    const host = hostname.replace(/^\[(.*)\]$/, "$1");
    const address = { host, port: port === "" ? (isSecure ? 443 : 80) : Number(port) };
    this.#socket = isSecure ? connectTls(isIP(host) ? address : { ...address, servername: host }) : connect(address);
    this.#socket.setNoDelay(true);
    this.#socket.once(isSecure ? "secureConnect" : "connect", () => {
      this.#isConnected = true;
    });
    this.#socket.on("data", (data: Buffer) => this.#receive(data));
    this.#socket.on("error", (error) => this.#fail(failureText(error)));
    this.#socket.on("end", () => {
      if (this.#state === "content" && this.#leftBytes === Infinity) this.#finish();
      this.#fail("the connection was closed");
    });
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  /** Whether a request has been written, or could be. */
  get isConnected(): boolean {
    return this.#isConnected;
  }

  send(request: string, done: (reply: HttpReply | NoReply) => void): void {
    this.#done = done;
    this.#socket.write(request);
  }

  /** A request in flight gets no reply. */
  close(): void {
    this.#done = undefined;
    this.#socket.destroy();
  }

  #fail(reason: string): void {
    const done = this.#done;
    this.close();
    done?.({ status: undefined, reason, mayHaveArrived: this.#isConnected });
  }

  #receive(data: Buffer): void {
    this.#buffered = this.#buffered.length === 0 ? data : Buffer.concat([this.#buffered, data]);
    while (this.#done !== undefined && this.#buffered.length > 0) if (!this.#advance()) return;
    // Bytes that answer no request would be taken for the next answer.
    if (this.#buffered.length > 0) this.close();
  }

  /** Returns false if it needs more bytes. */
  #advance(): boolean {
    if (this.#state === "content" || this.#state === "chunk") {
      this.#takeBody();
      return true;
    }
    const ending = this.#state === "head" ? "\r\n\r\n" : "\r\n";
    const end = this.#buffered.indexOf(ending);
    if (end < 0) {
      if (this.#buffered.length > maxHeadBytes) this.#fail("the answer is not HTTP");
      return false;
    }
    const text = this.#buffered.toString("latin1", 0, end);
    this.#buffered = this.#buffered.subarray(end + ending.length);
    if (this.#state === "head") this.#takeHead(text.toLowerCase());
    else if (this.#state === "size") this.#takeChunkSize(text);
    else if (this.#state === "chunkEnd") this.#state = "size";
    else if (text === "") this.#finish();
    return true;
  }

  #takeHead(head: string): void {
    const status = Number(head.slice(9, 12));
    if (!head.startsWith("http/1.") || !(status >= 100)) return this.#fail("the answer is not HTTP");
    if (status < 200) return;
    this.#status = status;
    this.#head = head;
    if (status === 204 || status === 304) return this.#finish();
    const isChunked = headerIn(head, "transfer-encoding") !== undefined;
    this.#state = isChunked ? "size" : "content";
    this.#leftBytes = isChunked ? 0 : Number(headerIn(head, "content-length") ?? Infinity);
    if (!(this.#leftBytes >= 0)) this.#fail("the answer has an invalid length");
    else if (!isChunked && this.#leftBytes === 0) this.#finish();
  }

  #takeChunkSize(text: string): void {
    this.#leftBytes = Number.parseInt(text, 16);
    this.#state = this.#leftBytes === 0 ? "trailer" : "chunk";
    if (!(this.#leftBytes >= 0)) this.#fail("the answer has an invalid chunk");
  }

  #takeBody(): void {
    const length = Math.min(this.#leftBytes, this.#buffered.length);
    if (this.#status !== 200 && this.#body.length < maxBodyBytes)
      this.#body = Buffer.concat([this.#body, this.#buffered.subarray(0, length)]);
    this.#buffered = length === this.#buffered.length ? noBytes : this.#buffered.subarray(length);
    this.#leftBytes -= length;
    if (this.#leftBytes > 0) return;
    if (this.#state === "chunk") this.#state = "chunkEnd";
    else this.#finish();
  }

  #finish(): void {
    const done = this.#done;
    const head = this.#head;
    const body = this.#body.toString();
    this.#done = undefined;
    this.#state = "head";
    this.#body = noBytes;
    if (head.startsWith("http/1.0") || headerIn(head, "connection") === "close") this.close();
    done?.({ status: this.#status, head, body });
  }
}
