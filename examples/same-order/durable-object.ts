import { DurableObject } from "cloudflare:workers";
import * as warehouse from "./warehouse.ts";

interface State {
  readonly id: string;
  readonly item: string;
  readonly until: number;
  readonly step: "reserve" | "wait" | "ship" | "release" | "done";
  readonly isPaid?: boolean;
}

/** One object for each order. */
export class Order extends DurableObject {
  async place(id: string, item: string): Promise<void> {
    if (this.#state === undefined)
      this.#state = { id, item, until: Date.now() + 2 * 24 * 3600 * 1000, step: "reserve" };
    await this.ctx.storage.setAlarm(Date.now());
  }
  async pay(): Promise<void> {
    if (this.#state === undefined) throw new Error("there is no such order");
    this.#state = { ...this.#state, isPaid: true };
    await this.ctx.storage.setAlarm(Date.now());
  }
  /** Does the next steps. It may run twice, and is given up after six failed repetitions. */
  override async alarm(): Promise<void> {
    const { id, item, until, step } = this.#state!;
    if (step === "reserve") {
      await warehouse.reserve(id, item);
      this.#state = { ...this.#state!, step: "wait" };
    }
    if (this.#state!.step === "wait") {
      if (!this.#state!.isPaid && Date.now() < until) return await this.ctx.storage.setAlarm(until);
      this.#state = { ...this.#state!, step: this.#state!.isPaid ? "ship" : "release" };
    }
    if (this.#state!.step === "ship") await warehouse.ship(id);
    if (this.#state!.step === "release") await warehouse.release(id);
    this.#state = { ...this.#state!, step: "done" };
  }
  get #state(): State | undefined {
    return this.ctx.storage.kv.get<State>("state");
  }
  set #state(state: State) {
    this.ctx.storage.kv.put("state", state);
  }
}
