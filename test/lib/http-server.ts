/** A node's HTTP server with any handler, listening as `NodeHttp.listen` makes it. */
import type { MaceKenError } from "#maceken/base/error.js";
import type { HttpHandler } from "#maceken/node/http/http-exchange.js";
import { HttpServer, type HttpServerOptions } from "#maceken/node/server/http-server.js";
import { listenAtAll } from "#maceken/transport/listen.js";
import type { HostPort } from "#maceken/transport/transport.js";

export async function startHttpServer(
  handler: HttpHandler,
  options: HttpServerOptions & HostPort & { onRefused?(error: MaceKenError): void },
): Promise<HttpServer> {
  const server = new HttpServer(handler, options);
  const { refused } = await listenAtAll(options, (at) => server.listen({ ...at, exclusive: true }));
  for (const error of refused) options.onRefused?.(error);
  return server;
}
