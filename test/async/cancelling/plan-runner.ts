/** A service that runs a plan (plan.ts) with durable awaits, and notes how each of them ends. */
import { app, type DurableEvent, type MaceKenError, type Messages, Service } from "#maceken/index.js";
import type { Call, Result, Wait } from "./plan.ts";

function resultOf(error: unknown): Result {
  return (error as MaceKenError).code === "MK_CANCELLED" ? "cancelled" : "failed";
}

export class PlanRunner extends Service {
  static readonly messages = { start: true, settle: true, cancel: true, takeLines: true } as Messages<PlanRunner>;
  readonly events = new Map<number, DurableEvent<void>>();
  /** By the IDs of the calls. 0 is the whole plan. */
  readonly calls = new Map<number, Promise<unknown>>();
  /** An error that is stored undoes no turn. */
  readonly problem = new Error("a problem");
  lines: string[] = [];
  /** The next function that gets from one step of its body to the next cancels the whole plan. */
  cancelsItself = false;

  constructor(_id: string) {
    super();
  }
  start(plan: Wait): void {
    void this.watch(plan);
  }
  settle(id: number, ok: boolean, cancelsItself: boolean): void {
    this.cancelsItself = cancelsItself;
    if (ok) this.events.get(id)!.resolve();
    else this.events.get(id)!.reject(this.problem);
  }
  cancel(id: number): void {
    this.turn.cancel(this.calls.get(id)!);
  }
  takeLines(): string[] {
    this.cancelsItself = false;
    return this.lines.splice(0);
  }

  private async watch(plan: Wait): Promise<void> {
    // An empty call only begins the plan.
    const box: Promise<unknown>[] = [];
    void this.run(undefined, { plan, box });
    this.calls.set(0, box[0]!);
    try {
      await box[0];
      this.lines.push("end ok");
    } catch (error) {
      this.lines.push(`end ${resultOf(error)}`);
    }
  }

  private async run(call: Call | undefined, root?: { plan: Wait; box: unknown[] }): Promise<unknown> {
    const begin = (wait: Wait): unknown => {
      if (wait.kind === "sleep") return this.turn.sleep(wait.minutes * 60_000);
      if (wait.kind === "within") return this.turn.within(wait.minutes * 60_000, begin(wait.inner) as Promise<unknown>);
      if (wait.kind === "event") return this.events.set(wait.id, this.turn.event<void>()).get(wait.id)!;
      if (wait.kind === "call") return this.calls.set(wait.id, this.run(wait)).get(wait.id)!;
      const operands = wait.operands.map((operand) => begin(operand));
      if (wait.kind === "all") return Promise.all(operands);
      if (wait.kind === "allSettled") return Promise.allSettled(operands);
      return wait.kind === "any" ? Promise.any(operands) : Promise.race(operands);
    };
    if (call === undefined) return void root!.box.push(begin(root!.plan));
    let kept: unknown;
    try {
      for (const [step, wait] of call.body.entries()) {
        if (step > 0 && this.cancelsItself) {
          this.cancelsItself = false;
          this.cancel(0);
        }
        await begin(wait);
        this.lines.push(`${call.id} step ${step}`);
      }
    } catch (error) {
      this.lines.push(`${call.id} catches ${resultOf(error)}`);
      if (call.inCatch !== undefined) await begin(call.inCatch);
      if (call.onError === "throw") throw error;
      if (call.onError === "replace") throw this.problem;
      if (call.onError === "keep") kept = error;
    } finally {
      this.lines.push(`${call.id} finally`);
      if (call.inFinally !== undefined) await begin(call.inFinally);
    }
    if (call.after !== undefined) await begin(call.after);
    if (kept !== undefined) throw kept;
    this.lines.push(`${call.id} returns`);
    return call.returns && begin(call.returns);
  }
}

export const planApp = app({ version: 1 }).keyed("plans/:id", PlanRunner, { sleep: true });
