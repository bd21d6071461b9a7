/** A key with one timer, on a kernel whose deployments change the timer's schedule. */
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, type Messages, type Schedule, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

/** When the key learns of an edit: when its old timer fires, in a read right after the deployment, in `upgraded`, or without a deployment. */
export const ways = ["idle", "read", "upgraded", "message"] as const;

export type Way = (typeof ways)[number];

/** Stands for the text of the program. */
let deployed: { readonly schedule: Schedule; readonly way: Way; readonly name: string | undefined };

class BilledPlan extends Service {
  static readonly messages: Messages<BilledPlan> = { set: { creates: true }, all: { readOnly: true } };
  readonly bills: number[] = [];
  constructor(_id: string) {
    super();
  }
  restarted(): void {
    this.set();
  }
  upgraded(): void {
    if (deployed.way === "upgraded") this.set();
  }
  set(): void {
    this.turn.every(this.bill, { ...deployed.schedule, name: deployed.name });
  }
  all(): number[] {
    return this.bills;
  }
  private bill(): void {
    this.bills.push(this.turn.now());
  }
}

const key = nameOfPath(["plans", "a"]);

export class Billing {
  readonly node: KernelOnFiles;
  #version = 1;
  #now: number;

  constructor(start: number, schedule: Schedule, sleeps: boolean, hasName = true) {
    deployed = { schedule, way: "idle", name: hasName ? "bill" : undefined };
    this.node = new KernelOnFiles(this.#app(), { sleepsNow: () => sleeps });
    this.#now = this.node.kernel.clock.now;
    this.passUntil(start);
    this.node.call(`${key}.set`);
  }

  #app(): unknown {
    return app({ version: this.#version }).keyed("plans/:id", BilledPlan);
  }

  get bills(): number[] {
    return this.node.call(`${key}.all`) as number[];
  }

  passUntil(time: number): void {
    this.node.pass(time - this.#now);
    this.#now = time;
  }

  /** No timer fires before the next deployment. */
  stayDownUntil(time: number): void {
    this.node.jump(time - this.#now);
    this.#now = time;
  }

  edit(schedule: Schedule, way: Way): void {
    deployed = { ...deployed, schedule, way };
    if (way === "upgraded") this.#version++;
    if (way === "message") this.node.call(`${key}.set`);
    else this.node.restart(this.#app());
    if (way === "read") this.node.call(`${key}.all`);
  }
}
