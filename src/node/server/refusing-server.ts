/**
 * Answers the connections that the parent cannot give to a part. Probes and the dashboard's page are answered as by a
 * standby, and all other requests with 503. Each connection is closed after its answer, so that the next one can go to
 * a part.
 */
import { MaceKenError } from "../../base/error.ts";
import { AdminPages, probePaths } from "../http/http-admin.ts";
import { refusalAnswer } from "../http/http-answer.ts";
import { BodyMemory } from "../http/http-body.ts";
import type { HttpAnswer, HttpExchange } from "../http/http-exchange.ts";
import { defaultHttpLimits } from "../http/http-limits.ts";
import { pathOf } from "../http/http-request.ts";
import { HttpServer } from "./http-server.ts";
import type { HttpPort } from "./node-http.ts";
import type { SocketHandle } from "./socket-internals.ts";

/** Resolves with the function that takes a connection. */
export async function refusingServer(
  name: string,
  why: () => string,
  isStandby: () => boolean,
): Promise<(port: HttpPort, handle: SocketHandle) => void> {
  const standby = {
    // The dashboard's page shows this error as a healthy state.
    details: { standby: name },
    remedy: "Ask a machine that runs a part. `maceken status` shows where each part runs.",
  };
  const refusal = (): MaceKenError => new MaceKenError("MK_HELD_BACK", why(), isStandby() ? standby : {});
  const probes = new AdminPages({
    name,
    notReady: why,
    isStandby,
    metrics: () => "",
    ask: () => Promise.reject(refusal()),
  });
  const isProbe = (url: string): boolean => probePaths.includes(pathOf(url));
  const answerTo = (exchange: HttpExchange, port: HttpPort): HttpAnswer => {
    const { url, headers } = exchange;
    const isDashboard = port === "operators" && pathOf(url) === "/";
    if (isProbe(url) || isDashboard) return probes.answer(pathOf(url), exchange);
    return refusalAnswer({ error: refusal() }, headers);
  };
  const memory = new BodyMemory(defaultHttpLimits.maxBodiesBytes);
  const serverFor = async (port: HttpPort): Promise<HttpServer> => {
    const server = new HttpServer(
      { handle: (exchange) => exchange.answer(answerTo(exchange, port), true), isProbe },
      { limits: defaultHttpLimits, memory },
    );
    await server.listenUnbound({ host: "", port: 0 });
    return server;
  };
  const servers = { services: await serverFor("services"), operators: await serverFor("operators") };
  return (port, handle) => void servers[port].accept(0, handle);
}
