/** A child that runs a part, tries an app or is a spare, as the parent sees it. parent-link.ts is the other side. */
import { MaceKenError } from "../../base/error.ts";
import type { HttpPort } from "../../node/server/node-http.ts";
import type { SocketHandle } from "../../node/server/socket-internals.ts";
import { Child, type ChildEnd } from "../process/child.ts";
import type { Launch } from "./launch.ts";
import {
  childProtocol,
  type ChildRefusal,
  errorOfRefusal,
  type FromChild,
  type ChildOrder,
  orderVariable,
  type RunOrder,
  type ToChild,
  type TriedApp,
} from "./part-messages.ts";

const stopTimeoutMs = 20_000;
/**
 * An offer is repeated after this time, because a process without free descriptors gets neither the connection nor its
 * message.
 */
const askAgainMs = 5_000;

export interface PartChildEnd extends ChildEnd {
  readonly refusal: ChildRefusal | undefined;
}

export interface ChildListener {
  onMessage(message: FromChild, handle: SocketHandle | undefined): void;
  onEnd(end: PartChildEnd): void;
}

interface Offer {
  readonly id: number;
  readonly askAgain: NodeJS.Timeout;
  claim(): boolean;
  done(): void;
}

export class PartChild extends Child<ToChild, FromChild | null> {
  /** How many heartbeats the process has missed in a row (hung-parts.ts). */
  missedHeartbeats = 0;
  isHung = false;
  /** The resident memory at the last heartbeat. */
  memoryBytes = 0;
  #listener: ChildListener;
  #refusal: ChildRefusal | undefined;
  #offer: Offer | undefined;
  #offers = 0;
  #isStopping = false;

  constructor({ entry, runtime }: Launch, order: ChildOrder, listener: ChildListener) {
    super({
      module: entry,
      // The arguments only identify the process in `ps`.
      args: [order.options.name, order.do === "run" ? `${order.index}/${order.count}` : order.do],
      runtime,
      env: { [orderVariable]: JSON.stringify({ ...order, protocol: childProtocol }) },
      // The output of a trial is discarded, because the real start prints it again.
      output: order.do === "try" ? "errors" : "inherit",
      onMessage: (message, handle) => this.#onMessage(message, handle),
      onEnd: (end) => {
        this.#endOffer();
        this.#listener.onEnd({ ...end, refusal: this.#refusal });
      },
    });
    this.#listener = listener;
  }

  /** Gives a spare process its part. */
  run(order: RunOrder, listener: ChildListener): this {
    this.#listener = listener;
    this.send({ say: "run", order });
    return this;
  }

  /** Whether the child has answered the last offer, and can get another one. */
  get isFree(): boolean {
    return this.#offer === undefined && this.isConnected;
  }

  /**
   * Offers a connection, and resolves when the process has answered or ended. If the process wants the connection,
   * `claim` is called and returns whether it is still available. Otherwise the process never reads from it.
   */
  offer(port: HttpPort, handle: SocketHandle, isContinued: boolean, claim: () => boolean): Promise<void> {
    const message = { say: "connection", id: ++this.#offers, port, isContinued } as const;
    return new Promise((done) => {
      this.#offer = { id: message.id, askAgain: setTimeout(() => this.send(message), askAgainMs), claim, done };
      this.send(message, handle);
    });
  }

  askToStop(effectGraceMs = 0): void {
    this.#isStopping = true;
    this.stop({ say: "stop" }, stopTimeoutMs + effectGraceMs);
  }

  #onMessage(message: FromChild | null, handle: SocketHandle | undefined): void {
    // The program may send messages of its own, for example for PM2.
    if (message?.say === undefined) return;
    this.missedHeartbeats = 0;
    if (message.say === "refused") this.#refusal = message.error;
    else if (message.say === "taken") this.#taken(message);
    else if (message.say === "heartbeat") this.memoryBytes = message.memoryBytes ?? 0;
    else this.#listener.onMessage(message, handle);
  }

  #taken({ id, isTaken }: Extract<FromChild, { say: "taken" }>): void {
    if (id !== this.#offer?.id) return;
    if (isTaken) this.send({ say: "confirmed", isConfirmed: !this.#isStopping && this.#offer.claim() });
    this.#endOffer();
  }

  #endOffer(): void {
    const offer = this.#offer;
    this.#offer = undefined;
    clearTimeout(offer?.askAgain);
    offer?.done();
  }
}

/**
 * Loads the app in a separate process, and tries its first turn on a copy of the data in the directory. The data are
 * not changed. Errors: those of a start.
 */
export function tryApp(launch: Launch, directory?: string): Promise<TriedApp> {
  const { file, json, options } = launch;
  let tried: TriedApp | undefined;
  return new Promise((resolve, reject) => {
    new PartChild(
      launch,
      { do: "try", file, json, options, directory },
      {
        onMessage(message) {
          if (message.say === "tried") tried = message;
        },
        onEnd({ refusal, how }) {
          if (tried !== undefined) resolve(tried);
          else if (refusal !== undefined) reject(errorOfRefusal(refusal));
          else reject(new MaceKenError("MK_UPGRADE_FAILED", `the process that tried ${file} ${how}`));
        },
      },
    );
  });
}
