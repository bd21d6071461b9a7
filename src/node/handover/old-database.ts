/**
 * The old process's side of a handover between machines (new-database-line.ts is the other side). A standby has asked
 * for the node through the database, and this process connects to it. Connections cannot move to another machine, so
 * this process acts as a proxy until the load balancer has stopped using it.
 */
import type { Socket } from "node:net";
import { nameOfProcess } from "../../database/claim.ts";
import { connectDirectly, canConnect } from "./direct-connection.ts";
import { HandOver, type NewProcess, type OldNode, reserve } from "./old-process.ts";
import { isLoopback } from "../../base/loopback.ts";
import { showHostPort } from "../../transport/addresses.ts";
import { LineChannel } from "./line-channel.ts";
import { MaceKenError } from "../../base/error.ts";
import type { HttpAddresses, NodeHttp } from "../server/node-http.ts";
import type { FromNew, FromOld } from "./conversation.ts";
import { waitUntil } from "../process/node-time.ts";

/**
 * How long requests are forwarded. Load balancers probe every few seconds, and drop a process after two or three
 * failures.
 */
const forwardingMs = 30_000;
const lastRequestsMs = 5_000;
const stopPollMs = 20;

/** The processes that have asked for a node lately and could not be reached. */
const notReached = new Set<string>();
const maxUnreachable = 16;

/**
 * `by` is the owner ID of the process that asks for the log, and `at` the address that it has sent. If that process
 * cannot be reached, this one stops only when it is asked a second time, which shows that the other process is still
 * alive.
 */
export async function handOverElsewhere(node: OldNode, by: string, at: unknown): Promise<void> {
  const socket = await connectDirectly(node.directory, by, at);
  if (socket === undefined && !notReached.has(by)) {
    if (notReached.size === maxUnreachable) notReached.clear();
    notReached.add(by);
    return;
  }
  try {
    reserve(node);
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    const { code, message, remedy } = error;
    socket?.end(`${JSON.stringify({ ok: false, error: { code, message, remedy } } satisfies FromOld)}\n`);
    return;
  }
  if (socket === undefined) await node.giveWay(`${nameOfProcess(by)} cannot be reached from here`);
  else void new HandOver(node, (onMessage) => new NewProcessElsewhere(node, socket, onMessage));
}

const unspecified: ReadonlySet<string> = new Set(["0.0.0.0", "::"]);

class NewProcessElsewhere implements NewProcess {
  readonly channel: LineChannel<FromOld, FromNew>;
  readonly #node: OldNode;
  readonly #host: string;

  constructor(node: OldNode, socket: Socket, onMessage: (message: FromNew) => void) {
    this.#node = node;
    // The socket has no address if the other process has already gone.
    this.#host = (socket.remoteAddress ?? "").replace(/^::ffff:/, "");
    this.channel = new LineChannel(socket, onMessage);
  }

  /** A standby has already read the log, so it need not be shortened. */
  async prepare(): Promise<void> {
    this.#node.storage.log!.prepareToLetGo();
  }

  async whyUnavailable(http: HttpAddresses = {}): Promise<string | undefined> {
    const { services: ours } = (await this.#node.http.loaded)?.addresses ?? {};
    // The program's own server relays no requests. Their calls go through the channel.
    if (ours === undefined || this.#node.server !== undefined) return undefined;
    const { services } = this.#seenFromHere(http);
    if (services === undefined) return "it answers no HTTP requests from here";
    return (await canConnect(services)) ? undefined : `${showHostPort(services)} cannot be reached from here`;
  }

  /** Leaves out a loopback address of another machine, because here it may be this process's own. */
  #seenFromHere({ services }: HttpAddresses): HttpAddresses {
    if (services === undefined || (isLoopback(services.host) && !isLoopback(this.#host))) return {};
    return { services: { ...services, host: unspecified.has(services.host) ? this.#host : services.host } };
  }

  /** A process that stops says "leaving". */
  async hasFailed(): Promise<boolean> {
    return true;
  }

  async serveOn(http: NodeHttp | undefined, successor: HttpAddresses): Promise<void> {
    if (http === undefined) return;
    http.forward(this.#seenFromHere(successor));
    // This wait must not keep a process alive whose node has stopped.
    await waitUntil(() => this.#node.isStopWaiting, forwardingMs, stopPollMs, { ref: false });
  }

  async give(http: NodeHttp | undefined): Promise<void> {
    const { server, options } = this.#node;
    await Promise.all([http?.close(lastRequestsMs), server?.finish(options.takeOverGraceMs)]);
  }
}
