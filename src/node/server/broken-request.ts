/**
 * Builds the answer to a request that Node's parser refuses, or that times out. The answer is raw text, because there
 * is no response object. The caller closes the connection afterwards.
 */
import { MaceKenError } from "../../base/error.ts";
import { wallMs } from "../../base/timers-node.ts";
import { errorBody } from "../http/http-errors.ts";

/** The argument of the event `clientError` of Node's server. */
export interface ClientError extends NodeJS.ErrnoException {
  /** The bytes that were read last, and how many of them the parser has understood. */
  readonly rawPacket?: Buffer;
  readonly bytesParsed?: number;
}

/** Node's code for a request that takes too long. */
export const lateCode = "ERR_HTTP_REQUEST_TIMEOUT";

type Refusal = readonly [status: number, phrase: string, message: string, remedy?: string];

const methodStart = /^[A-Z]+ /;
const requestLine = /^[!#$%&'*+.^`|~\w-]+ [!-~]+ HTTP\/1\.[01]\r?$/;

export function refusalOfParser(error: ClientError): Refusal {
  switch (error.code) {
    case "HPE_HEADER_OVERFLOW":
      return methodStart.test(lineOf(error))
        ? [
            414,
            "URI Too Long",
            "the target of the request is too long",
            "Send a shorter one, with the arguments in a body.",
          ]
        : [
            431,
            "Request Header Fields Too Large",
            "the head of the request is too long",
            "Send fewer or shorter headers.",
          ];
    case lateCode:
      return [408, "Request Timeout", "the request did not arrive in time", "Send the whole request at once."];
    case "HPE_INVALID_METHOD":
      if (requestLine.test(lineOf(error)))
        return [501, "Not Implemented", "the method of the request is unknown", "Use POST, in capital letters."];
  }
  return [400, "Bad Request", `the request is not valid HTTP: ${error.message}`];
}

/** Returns the line in which the parser has stopped, as far as it was read in one piece. */
function lineOf({ rawPacket, bytesParsed = 0 }: ClientError): string {
  const text = rawPacket?.toString("latin1") ?? "";
  const begin = text.lastIndexOf("\n", bytesParsed - 1) + 1;
  const end = text.indexOf("\n", begin);
  return text.slice(begin, end < 0 ? undefined : end);
}

export function rawError([status, phrase, message, remedy]: Refusal): string {
  const body = errorBody(new MaceKenError("MK_HTTP_BAD_REQUEST", message, remedy === undefined ? {} : { remedy }));
  const date = new Date(wallMs()).toUTCString();
  return `HTTP/1.1 ${status} ${phrase}\r\ncontent-type: application/json\r\ncontent-length: ${Buffer.byteLength(body)}\r\nDate: ${date}\r\nConnection: close\r\n\r\n${body}`;
}
