/**
 * Passes a request on to the process that has taken over, when it had begun to arrive before. The connection is closed after the answer, so that the
 * client's next request goes to the other process by itself.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { HostPort } from "../../transport/transport.ts";

/** Headers that are about one connection only. */
const ofConnection: ReadonlySet<string> = new Set(["connection", "keep-alive", "expect"]);

export function relay(request: IncomingMessage, response: ServerResponse, { host, port }: HostPort): void {
  const { method, url: path, rawHeaders, headers: known } = request;
  // Only HTTP/1.0 does without, and the other process gets HTTP/1.1.
  const headers = [...withoutConnection(rawHeaders), ...(known.host === undefined ? ["host", "localhost"] : [])];
  const asked = process
    .getBuiltinModule("node:http")
    .request({ host, port, method, path, headers, setHost: false, agent: false }, (answer) => {
      response.writeHead(answer.statusCode!, [...withoutConnection(answer.rawHeaders), "connection", "close"]);
      answer.pipe(response);
    });
  asked.on("error", () => response.destroy());
  request.pipe(asked);
}

function withoutConnection(raw: readonly string[]): string[] {
  const kept: string[] = [];
  for (let i = 0; i < raw.length; i += 2) if (!ofConnection.has(raw[i]!.toLowerCase())) kept.push(raw[i]!, raw[i + 1]!);
  return kept;
}
