/**
 * The parent, as a child that runs a part sees it: the child gets its connections from there, reports its state, and stops
 * when the parent says so or has ended. part-child.ts is the other side.
 */
import { MaceKenError, releaseTooOld } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import type { DeploymentGate } from "../../node/handover/deployment-gate.ts";
import type { HttpPort, NodeHttp } from "../../node/server/node-http.ts";
import { useParentPorts } from "../../node/server/parent-ports.ts";
import type { SocketHandle } from "../../node/server/socket-internals.ts";
import type { KeptSources } from "./kept-sources.ts";
import {
  childProtocol,
  type FromChild,
  heartbeatMs,
  type ChildOrder,
  orderVariable,
  type ReadyPart,
  type RunOrder,
  type ToChild,
} from "./part-messages.ts";
import type { EffectGrace } from "../../node/effects/effect-grace.ts";

const standbyPollMs = 50;
/** How long requests may take when the whole node stops. A node in one piece gives them the same time. */
const closeTimeoutMs = 1_000;
/** How long requests may take when only this part stops. */
const leaveTimeoutMs = 5_000;

/** Resolves when the message is on its way, or the parent is gone. */
export function sendToParent(message: FromChild, handle?: SocketHandle): Promise<void> {
  return new Promise((resolve) => {
    if (process.connected) process.send!(message, handle as never, {}, () => resolve());
    else resolve();
  });
}

export function sendHeartbeat(): void {
  void sendToParent({ say: "heartbeat", memoryBytes: process.memoryUsage.rss() });
}

export function whenParentEnds(action: () => void): void {
  if (process.connected) process.once("disconnect", action);
  else action();
}

/** Reads the order (what the parent wants this process to do) from the environment, and begins its heartbeats. Errors: MK_FILES_CHANGED, MK_RELEASE_TOO_OLD. */
export function takeOrder(): ChildOrder {
  const order = JSON.parse(process.env[orderVariable]!) as ChildOrder & { readonly protocol?: number };
  delete process.env[orderVariable];
  if (order.protocol !== childProtocol)
    throw new MaceKenError("MK_FILES_CHANGED", "the package maceken has been replaced since the node was started");
  if (order.do === "run" && order.hasSpare === undefined)
    throw releaseTooOld(
      "the parent of this process",
      "the package has been replaced since it started",
      "Restart the node.",
    );
  setInterval(sendHeartbeat, heartbeatMs).unref();
  return order;
}

/** They are the parent's first message. Listen for the others before you wait for them. */
export function sourcesFromParent(): Promise<KeptSources> {
  return new Promise((resolve) => process.once("message", ({ sources }: { sources: KeptSources }) => resolve(sources)));
}

type OfferedConnection = Extract<ToChild, { say: "connection" }>;
type OwnEffects = Pick<EffectGrace, "ms" | "settleForStop" | "cutShort">;

export class ParentLink {
  /** Resolves when the node of this process is to stop. */
  readonly stopping: Promise<undefined>;
  /** Undefined unless this process takes part in a deployment. */
  readonly gate: ParentGate | undefined;
  readonly #order: RunOrder;
  /** One callback for each returned connection that the parent has not acknowledged yet. */
  readonly #received: (() => void)[] = [];
  #stop!: (why: undefined) => void;
  #http: NodeHttp | undefined;
  /** Set when the node is ready. */
  #effectGrace: OwnEffects | undefined;
  /** Once this is set, no more connections are accepted. */
  #isClosing = false;
  #lastOffer = 0;
  /** Set while a connection waits for the parent's confirmation. */
  #confirm: ((isConfirmed: boolean) => void) | undefined;
  #lastConnection: Promise<void> | undefined;
  #following: NodeJS.Timeout | undefined;

  constructor(order: RunOrder) {
    this.#order = order;
    this.stopping = new Promise((resolve) => (this.#stop = resolve));
    this.gate = order.deploys ? new ParentGate() : undefined;
    useParentPorts({
      name: order.parentName,
      addresses: order.addresses,
      served: (http) => {
        this.#http = http;
      },
      moved: (forwards) => {
        this.#isClosing ||= !forwards;
        void sendToParent({ say: "moved", forwards });
      },
    });
    process.on("message", (message: ToChild, handle) => this.#onMessage(message, handle as SocketHandle | undefined));
    whenParentEnds(() => this.#orphaned());
  }

  /** Call this when the app is loaded. Errors: MK_FILES_CHANGED. */
  loadedApp(version: number): void {
    const { file, version: expected = version } = this.#order;
    if (version !== expected)
      throw new MaceKenError("MK_FILES_CHANGED", `${file} has version ${version} now, but the node runs ${expected}`);
    void sendToParent({ say: "version", version });
  }

  /** Tells the parent whenever this standby has caught up with the owner (`isClose`), or has fallen behind. */
  follow(standby: { readonly isClose?: boolean }): void {
    let wasClose = false;
    clearInterval(this.#following);
    this.#following = setInterval(() => {
      const isClose = standby.isClose === true;
      if (isClose !== wasClose) void sendToParent({ say: "following", isClose });
      wasClose = isClose;
    }, standbyPollMs);
  }

  ready(part: Omit<ReadyPart, "effectGraceMs">, effectGrace: OwnEffects): void {
    this.#effectGrace = effectGrace;
    clearInterval(this.#following);
    sendHeartbeat();
    void sendToParent({ say: "ready", part: { ...part, effectGraceMs: effectGrace.ms } });
  }

  /** Resolves when this process has no connection left to return. Call this before the process exits. */
  async settled(): Promise<void> {
    await Promise.race([this.#lastConnection, delay(closeTimeoutMs)]);
  }

  #onMessage(message: ToChild, handle: SocketHandle | undefined): void {
    switch (message.say) {
      case "connection":
        if (message.id !== this.#lastOffer) this.#lastConnection = this.#take(message, handle);
        break;
      case "confirmed":
        return this.#confirm?.(message.isConfirmed);
      case "received":
        return this.#received.shift()?.();
      case "settle":
        if (this.#effectGrace === undefined) return this.gate?.allowSettling();
        return void this.#effectGrace.settleForStop().then(() => sendToParent({ say: "settled" }));
      case "hurry":
        return this.#effectGrace?.cutShort();
      case "open":
        return this.gate?.open(message.firstTurnsMs);
      case "commit":
        return this.gate?.commit();
      case "close":
        return void this.#close();
      case "stop":
        return void this.#leave();
    }
  }

  /**
   * Takes an offered connection. It is read only after the parent's confirmation, so that another child can get it if
   * this one hangs or dies.
   */
  async #take({ id, port, isContinued }: OfferedConnection, handle: SocketHandle | undefined): Promise<void> {
    this.#lastOffer = id;
    const isTaken = handle !== undefined && !this.#isClosing;
    void sendToParent({ say: "taken", id, isTaken });
    const isConfirmed = isTaken && (await new Promise<boolean>((resolve) => (this.#confirm = resolve)));
    if (isConfirmed && this.#isClosing) await this.#return(port, handle);
    else if (isConfirmed && this.#http?.accept(port, 0, handle, isContinued) === true) return;
    handle?.close();
  }

  #return(port: HttpPort, connection: SocketHandle): Promise<void> {
    void sendToParent({ say: "returned", port }, connection);
    return new Promise((resolve) => this.#received.push(resolve));
  }

  async #close(): Promise<void> {
    this.#isClosing = true;
    await this.#http?.close(closeTimeoutMs);
    await sendToParent({ say: "closed" });
  }

  #orphaned(): void {
    // `maceken dev --page` kills a node to show what a crash does.
    if (this.#order.options.dev !== undefined) process.kill(process.pid, "SIGKILL");
    // The supervisor's next start waits for the lock of this process, and all callers with it.
    this.#effectGrace?.cutShort();
    this.#isClosing = true;
    void this.#leave();
  }

  /** Stops this part, and returns its connections to the parent, which gives them to other parts. */
  async #leave(): Promise<void> {
    // An aborted start fails in the ordinary way, and gives the log back to the old process.
    if (this.gate?.abort() === true) return;
    // A start may never end, and exiting loses nothing. Only a standby stops cleanly, because it has a copy of the data
    // to remove.
    const isReady = this.#effectGrace !== undefined;
    if (!isReady && this.#following === undefined) process.exit();
    // No other part would serve the connections while the effects finish.
    if (this.#order.count === 1) await this.#effectGrace?.settleForStop();
    if (isReady && !this.#isClosing) {
      const given = this.#http?.give(this.#order.addresses, (port, _, connection) => this.#return(port, connection));
      await Promise.race([given, delay(leaveTimeoutMs)]);
    }
    this.#stop(undefined);
  }
}

class ParentGate implements DeploymentGate {
  maySettle = false;
  isOpen = false;
  firstTurnsMs = 0;
  #isCommitted = false;
  #abortion: MaceKenError | undefined;
  #lastSent: FromChild["say"] = "loading";
  /** Set while the first turn waits to be written. */
  #decide: { resolve(): void; reject(error: MaceKenError): void } | undefined;

  loading(): void {
    this.maySettle = false;
    this.isOpen = this.#isCommitted;
    this.#send({ say: "loading" });
  }

  loaded(rehearsedMs: number): void {
    this.firstTurnsMs = Math.max(this.firstTurnsMs, rehearsedMs);
    if (this.#lastSent !== "settled") this.#send({ say: "loaded", rehearsedMs, knowsSettle: true });
  }

  settled(): void {
    this.#send({ say: "settled" });
  }

  vacant(): void {
    this.#send({ say: "vacant" });
  }

  async prepared(): Promise<void> {
    if (this.#isCommitted) return;
    if (this.#abortion !== undefined) throw this.#abortion;
    this.#send({ say: "prepared" });
    await new Promise<void>((resolve, reject) => (this.#decide = { resolve, reject }));
  }

  /** The parent may have answered a "loaded" from before the start began again. */
  allowSettling(): void {
    this.maySettle = this.#lastSent === "loaded";
  }

  open(firstTurnsMs: number): void {
    this.isOpen = true;
    this.firstTurnsMs = firstTurnsMs;
  }

  commit(): void {
    this.isOpen = true;
    this.#isCommitted = true;
    this.#decide?.resolve();
    this.#decide = undefined;
  }

  /** Aborts the deployment. Returns whether a first turn was waiting to be written. */
  abort(): boolean {
    this.#abortion = new MaceKenError("MK_TAKE_OVER_FAILED", "the deployment was aborted");
    this.#decide?.reject(this.#abortion);
    return this.#decide !== undefined;
  }

  #send(message: FromChild): void {
    if (message.say !== this.#lastSent) void sendToParent(message);
    this.#lastSent = message.say;
  }
}
