/** Posts the requests of an import over persistent connections. It follows no redirection, and keeps only the beginning of a body. */
import type { Agent, IncomingHttpHeaders, request } from "node:http";
import { isIP } from "node:net";
import { failureText } from "../../transport/host-lookup.ts";

export interface HttpReply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface NoReply {
  readonly status: undefined;
  readonly reason: string;
  /** False if there was no connection, so that the request cannot have arrived. */
  readonly mayHaveArrived: boolean;
}

export interface PostedRequest {
  /** Whether the request has been written, or could be. */
  readonly isConnected: boolean;
}

const maxHeaderSize = 64 * 1024;
const maxBodyLength = 64 * 1024;

export class ImportClient {
  readonly #request: typeof request;
  readonly #agent: Agent;
  readonly #address: { readonly host: string; readonly port: string };
  readonly #connectEvent: string;
  #isClosed = false;

  constructor({ protocol, hostname, port }: URL) {
    const isSecure = protocol === "https:";
    const http = isSecure ? process.getBuiltinModule("node:https") : process.getBuiltinModule("node:http");
    const host = hostname.replace(/^\[(.*)\]$/, "$1");
    this.#address = { host, port };
    this.#request = http.request;
    // The certificate must be that of the URL's host, even if --header names another.
    const options = { keepAlive: true, maxFreeSockets: Infinity, servername: isIP(host) ? "" : host };
    this.#agent = new http.Agent(options);
    this.#connectEvent = isSecure ? "secureConnect" : "connect";
  }

  /** `given` has the names and the values of headers, in turn. `done` is called at most once. */
  post(
    path: string,
    given: readonly string[],
    text: string,
    done: (reply: HttpReply | NoReply) => void,
  ): PostedRequest {
    const posted = { isConnected: false, isSettled: false };
    const settle = (reply: HttpReply | NoReply): void => {
      if (!posted.isSettled && !this.#isClosed) done(reply);
      posted.isSettled = true;
    };
    const fail = (error: Error): void =>
      settle({ status: undefined, reason: failureText(error), mayHaveArrived: posted.isConnected });
    const headers = [...given, "content-length", String(Buffer.byteLength(text))];
    const options = { ...this.#address, agent: this.#agent, method: "POST", path, headers, maxHeaderSize };
    const sent = this.#request(options, (response) => {
      let body = "";
      response.setEncoding("utf8").on("data", (piece: string) => {
        if (body.length < maxBodyLength) body += piece;
      });
      response.on("end", () => settle({ status: response.statusCode!, headers: response.headers, body }));
      response.on("error", fail);
    });
    sent.on("error", fail).on("socket", (socket) => {
      const onConnect = (): void => {
        posted.isConnected = true;
      };
      if (sent.reusedSocket) onConnect();
      else socket.once(this.#connectEvent, onConnect);
    });
    sent.end(text);
    return posted;
  }

  /** The requests in flight get no reply. */
  close(): void {
    this.#isClosed = true;
    this.#agent.destroy();
  }
}
