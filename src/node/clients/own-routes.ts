/**
 * Runs the app's `fetch` for a request that no message has. The handler gets the body as a stream, within the limits of all
 * bodies, and calls services as the program does. Loaded only for an app that has such a handler.
 */
import { MaceKenError, nameAndMessageOf, stackOf } from "../../base/error.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { CallOptions } from "../../service/node-client.ts";
import { errorResponse } from "./call-errors.ts";
import { clientOrKeys } from "./client-target.ts";
import { localClient, validateCallOptions } from "./local-client.ts";
import { isResponse } from "../http/authenticate.ts";
import { statusChooser } from "../http/chosen-status.ts";
import { admitPiece, isTooLarge } from "../http/http-body.ts";
import type { EdgeOptions, RunRoute } from "../http/http-edge.ts";
import type { RefusedBody } from "../http/http-exchange.ts";
import { withoutOrigin } from "../http/http-request.ts";

export function routeRunner(
  app: AppDefinition,
  { submit, traceOf, hideBug, onNote = () => {} }: Pick<EdgeOptions, "submit" | "traceOf" | "hideBug" | "onNote">,
): RunRoute {
  const statusOf = statusChooser(app.httpOptions, onNote);
  const noteFailure = (error: unknown, what: string): void =>
    onNote({ level: "error", message: `${what}: ${nameAndMessageOf(error)}`, fields: { stack: stackOf(error) } });
  return async (exchange, mount, { maxBytes, memory }, { refuse, fail }) => {
    const { head, headers } = exchange;
    if (isTooLarge(Number(headers["content-length"]), maxBytes)) return refuse("tooLarge");
    const trace = traceOf?.(headers);
    const client = (target: string, options?: CallOptions): object => {
      validateCallOptions(options);
      return clientOrKeys(app, target, (service) =>
        localClient(service, submit, options, () => trace, statusOf, hideBug),
      );
    };
    let readBytes = 0;
    let refusal: RefusedBody | undefined;
    let isOver = false;
    const pieces = exchange.bodyPieces();
    const pull = async (body: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
      const piece = await pieces.next().catch(() => undefined);
      if (piece?.done === true) return body.close();
      refusal =
        piece === undefined || isOver ? "unreadable" : admitPiece(piece.value.length, readBytes, maxBytes, memory);
      if (refusal !== undefined)
        throw new MaceKenError("MK_HTTP_BAD_REQUEST", "the body was refused, or did not arrive completely");
      readBytes += piece!.value.length;
      body.enqueue(piece!.value);
    };
    try {
      let response: Response;
      let request: Request | undefined;
      try {
        const { method, origin, url } = head;
        const body = method === "GET" || method === "HEAD" ? null : new ReadableStream({ pull }, { highWaterMark: 0 });
        request = new Request(origin + withoutOrigin(url), { method, headers: head.headers, body, duplex: "half" });
        const result: unknown = await app.httpOptions!.fetch!(request, { client: client as never });
        if (!isResponse(result) || result.bodyUsed)
          throw new TypeError("`fetch` must return a Response that has not been read");
        response = result;
      } catch (thrown) {
        if (refusal !== undefined || request === undefined) return refuse(refusal ?? "unreadable");
        try {
          response = errorResponse(thrown);
        } catch {
          noteFailure(thrown, `${head.method} ${new URL(request.url).pathname} failed`);
          return fail(new MaceKenError("MK_HANDLER_FAILED", nameAndMessageOf(thrown), { certainlyDidNotRun: false }));
        }
      }
      // A framework such as Hono turns the error of a refused body into an answer of its own.
      if (refusal !== undefined) return refuse(refusal);
      if (response.status === 404 && mount?.pass !== undefined && !request.bodyUsed) return mount.pass();
      await exchange.respond(response).catch((error: unknown) => noteFailure(error, "the body of a Response failed"));
    } finally {
      isOver = true;
      memory.give(readBytes);
      void pieces.return?.().catch(() => {});
    }
  };
}
