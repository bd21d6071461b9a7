/** One child process, as the parent sees it. When it is started and stopped is decided in part-processes.ts. */
import { type ChildProcess, fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import { MaceKenError } from "../../base/error.ts";
import type { HttpPort } from "../../node/server/node-http.ts";
import type { SocketHandle } from "../../node/server/paused-connections.ts";
import {
  errorOfRefusal,
  type FromChild,
  type Order,
  orderVariable,
  type ChildRefusal,
  type RunOrder,
  type ToChild,
  type TrialOrder,
  type TriedApp,
} from "./part-messages.ts";

/** A process that needs longer is killed, which loses nothing. */
const mostStopMs = 20_000;
/** A process that has no descriptor left gets neither a connection nor the message with it. */
const askAgainMs = 5_000;
/** A program that the child has started may keep its channel open for ever. */
const lastMessagesMs = 500;

export interface ChildEnd {
  /** Its exit code; 128 + N after signal N. */
  readonly code: number;
  /** Such as "was killed (SIGKILL)". */
  readonly how: string;
  readonly refusal: ChildRefusal | undefined;
}

const living = new Set<ChildProcess>();
// The parent only exits before its children if it is to end at once.
process.on("exit", () => {
  for (const child of living) child.kill("SIGKILL");
});

type Hear = (message: FromChild, handle?: SocketHandle) => void;

export class PartChild {
  readonly ended: Promise<ChildEnd>;
  readonly #process: ChildProcess;
  #refusal: ChildRefusal | undefined;
  #offered: { readonly id: number; answer(isTaken: boolean): void } | undefined;
  #offers = 0;
  #hear: Hear;

  constructor(entry: URL, order: Order, hear: Hear) {
    this.#hear = hear;
    const { execArgv, env } = process;
    const isInspected = [...execArgv, env["NODE_OPTIONS"] ?? ""].some((text) => text.includes("--inspect"));
    // The arguments are only for those who read `ps`.
    const title = [order.input.values["name"]!, order.do === "run" ? `${order.index}/${order.count}` : order.do];
    const child = fork(fileURLToPath(entry), title, {
      execArgv: isInspected ? [...execArgv, "--inspect-port=0"] : execArgv,
      env: { ...env, [orderVariable]: JSON.stringify(order) },
      // What the app prints in a trial would be printed again in the start.
      stdio: ["ignore", order.do === "try" ? "ignore" : "inherit", "inherit", "ipc"],
    });
    this.#process = child;
    living.add(child);
    child.on("message", (message: FromChild | null, handle) => {
      if (message?.say === "taken") {
        if (message.id === this.#offered?.id) this.#offered.answer(message.isTaken);
      } else if (message?.say === "refused") this.#refusal = message.error;
      // The program may send messages too, as for PM2.
      else if (message?.say !== undefined) this.#hear(message, handle as unknown as SocketHandle | undefined);
    });
    this.ended = endOf(child).then((end) => {
      living.delete(child);
      this.#offered?.answer(false);
      return { ...end, refusal: this.#refusal };
    });
  }

  /** Gives a spare process its part. */
  run(order: RunOrder, hear: Hear): this {
    this.#hear = hear;
    this.send({ say: "run", order });
    return this;
  }

  get pid(): number | undefined {
    return this.#process.pid;
  }

  /** Whether it has answered the last offer, and can get another one. */
  get isFree(): boolean {
    return this.#offered === undefined && this.#process.connected;
  }

  send(message: ToChild, handle?: SocketHandle): void {
    // The process may end in this moment.
    if (this.#process.connected) this.#process.send(message, handle as never, () => {});
  }

  /** Resolves with whether the process has taken the connection. If not, nothing was read from it. */
  offer(port: HttpPort, handle: SocketHandle, isContinued: boolean): Promise<boolean> {
    const message = { say: "connection", id: ++this.#offers, port, isContinued } as const;
    const again = setTimeout(() => this.send(message), askAgainMs);
    return new Promise((resolve) => {
      const answer = (isTaken: boolean): void => {
        clearTimeout(again);
        this.#offered = undefined;
        resolve(isTaken);
      };
      this.#offered = { id: message.id, answer };
      this.send(message, handle);
    });
  }

  stop(): void {
    const late = setTimeout(() => this.kill(), mostStopMs);
    void this.ended.then(() => clearTimeout(late));
    this.send({ say: "stop" });
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }
}

/** Resolves after the last message. */
function endOf(child: ChildProcess): Promise<Omit<ChildEnd, "refusal">> {
  return new Promise((resolve) => {
    child.on("error", ({ message }) => {
      if (child.pid === undefined) resolve({ code: 1, how: `could not be started (${message})` });
    });
    child.once("exit", (code, signal) => {
      const end = (): void =>
        resolve(
          signal === null
            ? { code: code!, how: `has ended with exit code ${code}` }
            : {
                code: 128 + process.getBuiltinModule("node:os").constants.signals[signal],
                how: `was killed (${signal})`,
              },
        );
      if (!child.connected) return end();
      child.once("disconnect", end);
      setTimeout(end, lastMessagesMs);
    });
  });
}

/**
 * Loads the app in a process of its own, and tries its first turn on a copy of the data in each directory. Changes nothing.
 * Errors: those of a start.
 */
export async function tryApp(entry: URL, order: Omit<TrialOrder, "do">): Promise<TriedApp> {
  let tried: TriedApp | undefined;
  const { refusal, how } = await new PartChild(entry, { do: "try", ...order }, (message) => {
    if (message.say === "tried") tried = message;
  }).ended;
  if (tried !== undefined) return tried;
  if (refusal !== undefined) throw errorOfRefusal(refusal);
  throw new MaceKenError("MK_UPGRADE_FAILED", `the process that tried ${order.input.arguments["APP"]} ${how}`);
}
