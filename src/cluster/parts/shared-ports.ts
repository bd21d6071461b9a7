/**
 * The HTTP ports of a node in parts, with round-robin load balancing. The parent accepts connections, reads nothing
 * from them, and offers them to the children that own a part. A child gets one offer at a time. If it is slow to
 * answer, the connection is offered to another child too.
 */
import { once } from "node:events";
import { createServer, type AddressInfo, type ListenOptions, type Server } from "node:net";
import type { MaceKenError } from "../../base/error.ts";
import type { HttpPort } from "../../node/server/node-http.ts";
import { handleOf, interceptConnections, type SocketHandle } from "../../node/server/socket-internals.ts";
import { connectionBounds } from "../../transport/connection-bounds.ts";
import { listenAtAll } from "../../transport/listen.ts";
import type { HostPort } from "../../transport/transport.ts";
import type { PartChild } from "./part-child.ts";
import type { PartProcesses } from "./part-processes.ts";
import type { PartRun } from "./part-slot.ts";

/** How long a connection waits for a starting part before its request is refused with 503. */
const waitTimeoutMs = 10_000;
/** After this time a connection is offered to one more child. The first to answer gets it. */
const slowOfferMs = 250;
/** Further connections are closed, as a node's own server does when it is full. */
const maxWaiting = connectionBounds().http;

type Accept = (port: HttpPort, handle: SocketHandle) => void;

interface Waiting {
  readonly port: HttpPort;
  readonly handle: SocketHandle;
  readonly isContinued: boolean;
  readonly untilMs: number;
  /** "gone" means that a child, the other parent or the refusing server has the connection. */
  state: "queued" | "offered" | "gone";
}

export class SharedPorts {
  readonly addresses: { [port in HttpPort]?: HostPort } = {};
  readonly #name: string;
  readonly #generations: readonly PartProcesses[];
  readonly #servers: (readonly [HttpPort, Server])[] = [];
  readonly #waiting: Waiting[] = [];
  #roundRobin = 0;
  #timer: NodeJS.Timeout | undefined;
  #refusing: Promise<Accept> | undefined;
  #isClosed = false;
  /** This function gets the connections while no part runs here. */
  elsewhere: Accept | undefined;
  /** While this is set, connections wait although no part is starting yet. */
  isEarly = true;
  /** The names of the parents on other machines that have parts, for use in messages. */
  otherOwners: readonly string[] = [];

  /** `generations` has the processes of each version that the parent runs. The list may change later. */
  constructor(name: string, generations: readonly PartProcesses[]) {
    this.#name = name;
    this.#generations = generations;
  }

  /**
   * Listens at all addresses of the host, and returns the errors of those that could not be bound. Errors:
   * MK_ADDRESS_IN_USE, MK_LISTEN_FAILED.
   */
  async listen(port: HttpPort, at: HostPort): Promise<readonly MaceKenError[]> {
    return (await listenAtAll(at, (each) => this.listenWith(port, { ...each, exclusive: true }))).refused;
  }

  /** Listens at one address, or with a listener that another process has passed on. Resolves with the port's number. */
  async listenWith(port: HttpPort, where: ListenOptions | SocketHandle): Promise<number> {
    const server = createServer();
    await once(server.listen(where), "listening");
    interceptConnections(server, (handle) => this.accept(port, handle, false));
    const { address: host, port: number } = server.address() as AddressInfo;
    this.addresses[port] ??= { host, port: number };
    this.#servers.push([port, server]);
    return number;
  }

  /** The listening sockets. Another process that gets them accepts connections beside this one. */
  get listeners(): (readonly [HttpPort, SocketHandle])[] {
    return this.#servers.map(([port, server]) => [port, handleOf(server)!]);
  }

  /** Queues a connection. `isContinued` says that another process has already served it. */
  accept(port: HttpPort, handle: SocketHandle, isContinued = true): void {
    if (this.#waiting.length >= maxWaiting) return handle.close();
    this.#waiting.push({ port, handle, isContinued, untilMs: performance.now() + waitTimeoutMs, state: "queued" });
    this.distribute();
  }

  /** Stops listening, and gives no more connections to children. */
  close(): void {
    for (const [, server] of this.#servers.splice(0)) server.close();
    this.#isClosed = true;
    this.distribute();
  }

  /** Offers the waiting connections to children. Call this when the children have changed. */
  distribute(): void {
    clearTimeout(this.#timer);
    if (this.#waiting.length === 0) return;
    const takers = this.#takers();
    const mayWait = takers.length > 0 || (!this.#isClosed && this.#expectsOwner);
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (next.state === "queued" && !this.#assign(next, takers, mayWait)) {
        this.#timer = setTimeout(() => this.distribute(), next.untilMs - performance.now());
        return;
      }
      this.#waiting.shift();
    }
  }

  /** Returns false if the connection has to wait. */
  #assign(waiting: Waiting, takers: readonly PartChild[], mayWait: boolean): boolean {
    const isLate = performance.now() >= waiting.untilMs;
    const child = isLate ? undefined : this.#nextOf(takers);
    const elsewhere = takers.length === 0 ? this.elsewhere : undefined;
    if (child === undefined && elsewhere === undefined && mayWait && !isLate) return false;
    waiting.state = child === undefined ? "gone" : "offered";
    if (child !== undefined) this.#offer(child, waiting);
    else if (elsewhere !== undefined) elsewhere(waiting.port, waiting.handle);
    else this.#refuse(waiting.port, waiting.handle);
    return true;
  }

  get #runs(): PartRun[] {
    return this.#generations.flatMap(({ slots }) => slots.flatMap(({ run }) => run ?? []));
  }

  get #expectsOwner(): boolean {
    return this.isEarly || this.#generations.some(({ expectsOwner }) => expectsOwner);
  }

  #takers(): PartChild[] {
    const runs = this.#isClosed ? [] : this.#runs;
    const owners = runs.filter(({ state }) => state === "owning");
    return (owners.length > 0 ? owners : runs.filter(({ forwards }) => forwards)).map(({ child }) => child);
  }

  #nextOf(takers: readonly PartChild[]): PartChild | undefined {
    for (let tries = 0; tries < takers.length; tries++) {
      const child = takers[this.#roundRobin++ % takers.length]!;
      if (child.isFree) return child;
    }
    return undefined;
  }

  #offer(child: PartChild, waiting: Waiting): void {
    const claim = (): boolean => {
      if (waiting.state === "gone") return false;
      waiting.state = "gone";
      waiting.handle.close();
      return true;
    };
    const queueAgain = (): void => {
      clearTimeout(slow);
      if (waiting.state === "offered") {
        waiting.state = "queued";
        this.#waiting.unshift(waiting);
      }
      this.distribute();
    };
    const slow = setTimeout(queueAgain, slowOfferMs);
    void child.offer(waiting.port, waiting.handle, waiting.isContinued, claim).then(queueAgain);
  }

  #refuse(port: HttpPort, handle: SocketHandle): void {
    const isStandby = (): boolean => this.#runs.some(({ state }) => state === "following");
    const why = (): string => {
      if (this.#isClosed) return "the node is stopping";
      const where = this.otherOwners.length === 0 ? "" : `, in ${this.otherOwners.join(" and ")}`;
      if (isStandby()) return `this machine is a standby: the parts of ${this.#name} run elsewhere${where}`;
      if (this.#takers().length > 0) return `the parts of ${this.#name} on this machine hang, or are too busy`;
      return this.#expectsOwner ? "the node is not ready" : `no part of ${this.#name} runs on this machine`;
    };
    this.#refusing ??= import("../../node/server/refusing-server.ts").then(({ refusingServer }) =>
      refusingServer(this.#name, why, isStandby),
    );
    // An update of the package may have removed the file.
    this.#refusing.then(
      (accept) => accept(port, handle),
      () => handle.close(),
    );
  }
}
