/** What a spare process and the node that it follows say to their parent. spare.ts is the other side. */
import type { SpareLink, SpareRole } from "../../node/process/spare-ports.ts";
import type { SpareFigures } from "../../observe/state/metrics.ts";
import { sendToParent, whenParentEnds } from "./parent-link.ts";
import type { RunOrder, ToChild } from "./part-messages.ts";
import { Pause } from "../../node/process/node-time.ts";

const signals = ["SIGTERM", "SIGINT", "SIGHUP"] as const;

/** In the spare process. The process ends if the parent says anything but "sources" and "run", or is gone. */
export class SpareOfParent implements SpareRole {
  readonly promoted: Promise<RunOrder>;
  isPromoted = false;
  readonly #pause = new Pause();

  constructor() {
    // The parent gets the signal too, and ends this process.
    const ignore = (): void => {};
    for (const signal of signals) process.on(signal, ignore);
    whenParentEnds(() => this.isPromoted || process.exit());
    this.promoted = new Promise((resolve) => {
      const onMessage = (message: ToChild): void => {
        if (message.say === "sources") return;
        if (message.say !== "run") process.exit();
        process.off("message", onMessage);
        for (const signal of signals) process.off(signal, ignore);
        this.isPromoted = true;
        resolve(message.order);
        this.#pause.end();
      };
      process.on("message", onMessage);
    });
  }

  async pause(ms: number): Promise<void> {
    if (!this.isPromoted) await this.#pause.for(ms);
  }

  caughtUp(atMs: number): void {
    void sendToParent({ say: "caughtUp", atMs });
  }
}

/** In the process of the node. */
export class SpareOfNode implements SpareLink {
  figures: SpareFigures | undefined;
  /** One callback for each request that the parent has not answered yet. */
  readonly #suspended: (() => void)[] = [];
  #suspensions = 0;

  constructor() {
    process.on("message", (message: ToChild) => {
      if (message.say === "spare") this.figures = message.figures;
      if (message.say === "spareSuspended") this.#suspended.shift()?.();
    });
    // A spare ends with its parent.
    whenParentEnds(() => this.#suspended.splice(0).forEach((resolve) => resolve()));
  }

  async suspend(): Promise<() => void> {
    this.#suspensions++;
    void sendToParent({ say: "suspendSpare" });
    if (process.connected) await new Promise<void>((resolve) => this.#suspended.push(resolve));
    this.figures = undefined;
    return () => {
      if (--this.#suspensions === 0) void sendToParent({ say: "resumeSpare" });
    };
  }
}
