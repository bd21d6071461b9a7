/**
 * The handover between two parents (the processes that supervise the parts), for `--take-over` with `--data`. Each part
 * is handed over like any node, so the parents only pass on the ports: both accept connections until the new one is
 * done. Before the first part changes, the new parent says how its version is launched, so that the old one can finish
 * the deployment if the new one ends. Released versions use these messages too.
 */
import type { Socket } from "node:net";
import { MaceKenError } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import { lockOwner } from "../../log/disk/directory-lock-node.ts";
import {
  askWithHandles,
  ReceivingChannel,
  SendingChannel,
  takeOverFailed,
} from "../../node/handover/handle-channel.ts";
import { oldProcessTooOld } from "../../node/handover/conversation.ts";
import { failedAfterTakeOver } from "../../node/handover/new-process.ts";
import {
  type ControlSocket,
  Conversation,
  errorOfNode,
  type SentError,
  startControlSocket,
  untilReached,
} from "../../node/operators/control-socket.ts";
import type { HttpAddresses, HttpPort } from "../../node/server/node-http.ts";
import type { SocketHandle } from "../../node/server/socket-internals.ts";
import type { Launch } from "../parts/launch.ts";
import { childProtocol } from "../parts/part-messages.ts";
import type { SharedPorts } from "../parts/shared-ports.ts";
import type { OldVersion } from "./directory-deployment.ts";

const command = "take over parts";
/**
 * The timeout for the old parent's answer. That parent has nothing else to do, so it is only late if it is suspended.
 */
const answerTimeoutMs = 10_000;
/** After the new parent has died, the time for its lock to become free. */
const afterDeathMs = 500;

type FromOldParent =
  /** These messages carry a handle. */
  | { readonly say: "listener" | "connection"; readonly port: HttpPort }
  /** `wantsReports` asks for "received" after "done", and for "leaving". Releases before 0.9.0 lack it. */
  | {
      readonly say: "ports";
      readonly addresses: HttpAddresses;
      readonly childProtocol: number;
      readonly wantsReports?: true;
    }
  /** The control socket itself sends this answer. */
  | { readonly say?: undefined; readonly error?: SentError };

type FromNewParent =
  | { readonly say: "commit"; readonly launch: Launch }
  | { readonly say: "take"; readonly index: number }
  /** Without `reports`, 0.9.0 would not wait for "received". */
  | { readonly say: "done"; readonly reports: true }
  /** "leaving" says that the new parent ends without a failure. */
  | { readonly say: "received" | "leaving" };

export interface OldParent {
  readonly ports: SharedPorts;
  /** Called when a new parent has connected. */
  began(): void;
  /** Called when the new parent takes this part, which must not be restarted here. */
  take(index: number): void;
  /** Called when the new parent has all parts. `given` resolves when it has all connections too, and rejects if it has failed. */
  takenOver(given: () => Promise<void>): void;
  /**
   * Called when the new parent has ended before it had all parts. `launch` describes its version, if parts may already
   * have that version.
   */
  leftAlone(launch: Launch | undefined): void;
}

/**
 * Opens the control socket for a new parent. The caller must have the lock of the directory. Errors: MK_LISTEN_FAILED.
 */
export function awaitNewParent(directory: string, old: OldParent): Promise<ControlSocket> {
  let isBusy = false;
  return startControlSocket(directory, async (request) => {
    if ((request as { command?: unknown } | null)?.command !== command)
      throw new MaceKenError("MK_USAGE", `the node in ${directory} is in parts, and this command does not know that`, {
        remedy: "Use the version of maceken that runs the node.",
      });
    if (isBusy) throw takeOverFailed("another process is taking it over");
    isBusy = true;
    return new Conversation((socket) => void handOver(directory, socket, old).then(() => (isBusy = false)));
  });
}

/** Resolves when the new parent has ended, or when the handover is complete. */
async function handOver(directory: string, socket: Socket, old: OldParent): Promise<void> {
  const { ports } = old;
  let launch: Launch | undefined;
  let isDone = false;
  let hasLeft = false;
  let sent = Promise.resolve();
  const send = (port: HttpPort, handle: SocketHandle): void => {
    sent = sent.then(() => channel.sendConnection({ say: "connection", port }, handle)).then(() => handle.close());
  };
  const given = async (): Promise<void> => {
    await sent;
    await channel.allReceived();
    if (channel.isOpen || hasLeft) return;
    await delay(afterDeathMs);
    if (channel.hasStalled || (await lockOwner(directory)) === undefined) throw failedAfterTakeOver();
  };
  const channel = new SendingChannel<FromOldParent, FromNewParent>(socket, (message) => {
    if (message.say === "leaving") hasLeft = true;
    else if (message.say === "commit") launch = message.launch;
    else if (message.say === "take") old.take(message.index);
    else if (message.say === "done") {
      isDone = true;
      ports.close();
      channel.expectReceipt();
      old.takenOver(given);
    }
  });
  old.began();
  for (const [port, listener] of ports.listeners) await channel.sendHandle({ say: "listener", port }, listener);
  channel.send({ say: "ports", addresses: ports.addresses, childProtocol, wantsReports: true });
  ports.elsewhere = send;
  await new Promise<void>((resolve) => channel.onClose(resolve));
  ports.elsewhere = undefined;
  if (!isDone) old.leftAlone(launch);
}

/** The old parent, as the new one sees it. */
export class FormerParent implements OldVersion {
  readonly #channel: ReceivingChannel<FromNewParent, FromOldParent>;
  readonly #listeners: (readonly [HttpPort, SocketHandle])[] = [];
  #addresses: HttpAddresses | undefined;
  #childProtocol: number | undefined;
  #refusal: MaceKenError | undefined;

  /** Returns undefined if no parent can be reached. Errors: MK_TAKE_OVER_FAILED, MK_RELEASE_TOO_OLD, MK_USAGE. */
  static async reach(directory: string, ports: SharedPorts): Promise<FormerParent | undefined> {
    const attempt = async (): Promise<FormerParent | undefined> => {
      const socket = await askWithHandles(directory, command);
      return socket && new FormerParent(socket, ports).#awaitPorts();
    };
    return (await untilReached(directory, attempt)).answer;
  }

  private constructor(socket: Socket, ports: SharedPorts) {
    this.#channel = new ReceivingChannel(socket, (message, handle) => {
      if (message.say === undefined) {
        // The parent may also answer that it runs another directory, of which this one is a copy.
        this.#refusal = message.error && errorOfNode(message.error, "MK_TAKE_OVER_FAILED");
        if ("elsewhere" in message) this.#channel.close();
      } else if (message.say === "ports" && message.wantsReports !== true) {
        this.#refusal = oldProcessTooOld();
        for (const [, listener] of this.#listeners.splice(0)) listener.close();
        this.#channel.close();
      } else if (message.say === "ports") {
        this.#addresses = message.addresses;
        this.#childProtocol = message.childProtocol;
      } else if (message.say === "listener") this.#listeners.push([message.port, handle!]);
      else {
        this.#channel.send({ say: "received" });
        if (ports.addresses[message.port] === undefined) handle?.close();
        else if (handle !== undefined) ports.accept(message.port, handle);
      }
    });
  }

  async #awaitPorts(): Promise<FormerParent | undefined> {
    const untilMs = performance.now() + answerTimeoutMs;
    while (this.#addresses === undefined) {
      if (this.#refusal !== undefined) throw this.#refusal;
      if (!this.#channel.isOpen) return undefined;
      if (performance.now() > untilMs) throw takeOverFailed("the process that runs it does not answer");
      await this.#channel.news(answerTimeoutMs);
    }
    return this;
  }

  /** The addresses at which the old parent listens. */
  get addresses(): HttpAddresses {
    return this.#addresses!;
  }

  get isAlive(): boolean {
    return this.#channel.isOpen;
  }

  get canFinish(): boolean {
    return this.#childProtocol === childProtocol;
  }

  onEnd(action: () => void): void {
    this.#channel.onClose(action);
  }

  /** Starts to accept connections at the inherited ports. */
  async listen(ports: SharedPorts, inherited: readonly HttpPort[]): Promise<void> {
    for (const [port, listener] of this.#listeners.splice(0))
      if (inherited.includes(port)) await ports.listenWith(port, listener);
      else listener.close();
  }

  /**
   * Sends the launch with its environment. Only the owner of the directory can connect to the control socket, so no
   * other user sees it.
   */
  commit(launch: Launch): void {
    const { execPath, execArgv, env } = process;
    const runtime = { execPath, execArgv, env, cwd: process.cwd() };
    if (this.canFinish) this.#channel.send({ say: "commit", launch: { ...launch, runtime } });
  }

  take(index: number): void {
    this.#channel.send({ say: "take", index });
  }

  /** Tells the old parent to release the directory, and to end after its children. `takeLock` waits for the directory. */
  async done(takeLock: () => Promise<void>): Promise<void> {
    this.#channel.send({ say: "done", reports: true });
    await takeLock();
    this.#channel.send({ say: "received" });
  }

  /** Tells the old parent, if it is still there, that this one ends without a failure. */
  async leave(): Promise<void> {
    this.#channel.send({ say: "leaving" });
    await this.#channel.end();
  }
}
