/**
 * What must happen when a plan (plan.ts) runs and is cancelled, by the rules of docs/recipes/cancel.md. It imports nothing of MaceKen,
 * and has no promises or jobs: after each input it asks every task again, from the top down, whether it can go on.
 */
import type { Call, Result, Wait } from "./plan.ts";

/** Where a function waits. */
type Place = "body" | "block" | "returned";

interface Task {
  readonly plan: Wait;
  result?: Result;
  /** Of a join. */
  operands?: readonly Task[];
  /** Of a sleep or a time limit, in minutes. */
  dueAt?: number;
  /** Of a function or a time limit. */
  awaiting?: Awaiting;
  steps?: Generator<readonly [Wait, Place], Result, Result>;
  /** It was cancelled, and has not caught the error and gone on. */
  isCleaningUp?: boolean;
}

interface Awaiting {
  readonly task: Task;
  readonly place: Place;
  isInterrupted?: boolean;
  /** The cancelled functions and time limits among the operands. */
  cancelled?: readonly Task[];
  cleaningUp: Set<Task>;
  hidesErrors?: boolean;
  failure?: Result;
}

export class PlanModel {
  now = 0;
  /** The rules leave open what happens from here on, because two things have happened at once. */
  isUndecided = false;
  /** The joins that a cancellation has had to pass. */
  readonly cancelledJoins = new Set<string>();
  readonly #tasks: Task[] = [];
  readonly #root: Task;
  #lines: string[] = [];
  #cancelsItself = false;
  #isSelfCancelled = false;
  #hasEnded = false;

  constructor(plan: Wait) {
    const task = this.#begin(plan);
    this.#root = plan.kind === "call" ? task : { plan, awaiting: { task, place: "returned", cleaningUp: new Set() } };
  }

  /** The IDs of the events or calls that have begun and not ended. */
  open(kind: "event" | "call"): number[] {
    return this.#tasks.flatMap(({ plan, result }) => (plan.kind === kind && result === undefined ? [plan.id] : []));
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get #timers(): Task[] {
    const timers = this.#tasks.filter(({ dueAt, result }) => dueAt !== undefined && result === undefined);
    return timers.sort((a, b) => a.dueAt! - b.dueAt!);
  }

  get hasTimers(): boolean {
    return this.#timers.length > 0;
  }

  // ---- inputs

  settle(id: number, ok: boolean, cancelsItself: boolean): void {
    this.#cancelsItself = cancelsItself;
    this.#find(id).result = ok ? "ok" : "failed";
  }

  fireNextTimer(): void {
    const [timer, next] = this.#timers as [Task, Task?];
    this.isUndecided ||= timer.dueAt === next?.dueAt;
    this.now = timer.dueAt!;
    if (timer.awaiting === undefined) timer.result = "ok";
    else timer.result = timer.awaiting.cleaningUp.size > 0 ? "cancelled" : "failed";
  }

  /** 0 stands for the whole plan. */
  cancel(id: number, isByOperator = false): void {
    const task = id === 0 ? this.#root : this.#find(id);
    if (task.result !== undefined) return;
    // The program cannot cancel a call again while that cleans up.
    if (!isByOperator && task.isCleaningUp === true && cleansUpInBlock(task)) return;
    if (hasFunction(task)) this.#cancel(task);
    else task.result = "cancelled";
  }

  /** Lets all tasks go as far as they can, and returns what they have noted since the last call. */
  takeLines(): string[] {
    this.#advance(this.#root);
    // Tasks that nobody awaits go on too. The loop also visits those that begin on the way.
    for (const task of this.#tasks) this.#advance(task);
    if (this.#isSelfCancelled) {
      this.#isSelfCancelled = false;
      this.cancel(0);
      return this.takeLines();
    }
    this.#cancelsItself = false;
    if (this.#root.result !== undefined && !this.#hasEnded) this.#lines.push(`end ${this.#root.result}`);
    this.#hasEnded = this.#root.result !== undefined;
    return this.#lines.splice(0);
  }

  // ---- tasks

  #find(id: number): Task {
    return this.#tasks.find(({ plan }) => "id" in plan && plan.id === id)!;
  }

  #begin(plan: Wait): Task {
    const task: Task = { plan };
    this.#tasks.push(task);
    if ("minutes" in plan) task.dueAt = this.now + plan.minutes;
    if ("operands" in plan) task.operands = plan.operands.map((operand) => this.#begin(operand));
    if ("inner" in plan) task.awaiting = { task: this.#begin(plan.inner), place: "returned", cleaningUp: new Set() };
    if (plan.kind === "call") {
      task.steps = this.#stepsOf(plan);
      this.#resume(task, "ok");
    }
    return task;
  }

  *#stepsOf(call: Call): NonNullable<Task["steps"]> {
    let result: Result = "ok";
    let kept: Result = "ok";
    for (const [step, wait] of call.body.entries()) {
      if (step > 0 && this.#cancelsItself) {
        this.#cancelsItself = false;
        this.#isSelfCancelled = true;
      }
      result = yield [wait, "body"];
      if (result !== "ok") break;
      this.#lines.push(`${call.id} step ${step}`);
    }
    if (result !== "ok") {
      this.#lines.push(`${call.id} catches ${result}`);
      const ofBlock = call.inCatch === undefined ? "ok" : yield [call.inCatch, "block"];
      if (ofBlock === "ok" && call.onError === "keep") kept = result;
      if (ofBlock !== "ok") result = ofBlock;
      else if (call.onError !== "throw") result = call.onError === "replace" ? "failed" : "ok";
    }
    this.#lines.push(`${call.id} finally`);
    const ofFinally = call.inFinally === undefined ? "ok" : yield [call.inFinally, "block"];
    if (ofFinally !== "ok") return ofFinally;
    if (result === "ok" && call.after !== undefined) result = yield [call.after, "body"];
    if (result !== "ok" || kept !== "ok") return result === "ok" ? kept : result;
    this.#lines.push(`${call.id} returns`);
    return call.returns === undefined ? "ok" : yield [call.returns, "returned"];
  }

  #resume(task: Task, result: Result): void {
    const next = task.steps?.next(result) ?? { done: true, value: result };
    if (next.done === true) {
      task.result = next.value;
      return;
    }
    const [wait, place] = next.value;
    if (place !== "block") task.isCleaningUp = false;
    task.awaiting = { task: this.#begin(wait), place, cleaningUp: new Set() };
  }

  #advance(task: Task): void {
    if (task.result !== undefined) return;
    if (task.operands !== undefined) return this.#join(task, task.operands);
    while (task.result === undefined && task.awaiting !== undefined) {
      const { awaiting } = task;
      const result = this.#resultOf(awaiting);
      const isCaughtBelow =
        awaiting.cancelled !== undefined && awaiting.cleaningUp.size === 0 && awaiting.failure === undefined;
      if (isCaughtBelow && awaiting.isInterrupted !== true && awaiting.place !== "block") task.isCleaningUp = false;
      if (result === undefined) return;
      this.#resume(task, result);
    }
  }

  #join(task: Task, operands: readonly Task[]): void {
    for (const operand of operands) this.#advance(operand);
    const results = operands.map(({ result }) => result);
    const { kind } = task.plan;
    const decides = (result: Result | undefined): boolean =>
      result !== undefined &&
      (kind === "race" || (kind === "all" && result !== "ok") || (kind === "any" && result === "ok"));
    const decisive = new Set(results.filter(decides));
    this.isUndecided ||= decisive.has("failed") && decisive.size > 1;
    if (decisive.size > 0) task.result = decisive.has("cancelled") ? "cancelled" : [...decisive][0]!;
    else if (!results.includes(undefined)) task.result = kind === "any" ? "failed" : "ok";
  }

  #resultOf(awaiting: Awaiting): Result | undefined {
    if (awaiting.isInterrupted === true) return "cancelled";
    const { task, cancelled = [], cleaningUp } = awaiting;
    this.#advance(task);
    const failures = new Set<Result>();
    for (const operand of cancelled) {
      this.#advance(operand);
      const { result, isCleaningUp } = operand;
      if (isCleaningUp !== true) cleaningUp.delete(operand);
      if (result === undefined) continue;
      if (result === "cancelled" || (result === "failed" && cleaningUp.has(operand)))
        failures.add(awaiting.hidesErrors === true ? "cancelled" : result);
      cleaningUp.delete(operand);
    }
    if (awaiting.failure === undefined && failures.size > 0) {
      this.isUndecided ||= failures.size > 1;
      awaiting.failure = [...failures][0]!;
    }
    return cleaningUp.size > 0 ? undefined : (awaiting.failure ?? task.result);
  }

  #cancel(task: Task): void {
    const awaiting = task.awaiting!;
    task.isCleaningUp = true;
    awaiting.cancelled ??= this.#functionsAmong(awaiting.task, awaiting);
    const operands = awaiting.cancelled.filter(hasFunction);
    if (operands.length === 0) awaiting.isInterrupted = true;
    for (const operand of operands) {
      awaiting.cleaningUp.add(operand);
      this.#cancel(operand);
    }
  }

  #functionsAmong(task: Task, awaiting: Awaiting): Task[] {
    if (!hasFunction(task)) return [];
    if (task.operands === undefined) return [task];
    this.cancelledJoins.add(task.plan.kind);
    awaiting.hidesErrors ||= task.plan.kind === "allSettled" || task.plan.kind === "any";
    return task.operands.flatMap((operand) => this.#functionsAmong(operand, awaiting));
  }
}

/** Whether the task is a suspended function, or waits for one. */
function hasFunction({ result, operands, awaiting }: Task): boolean {
  if (result !== undefined) return false;
  if (awaiting === undefined) return operands?.some(hasFunction) === true;
  return awaiting.place !== "returned" || (awaiting.cancelled ?? [awaiting.task]).some(hasFunction);
}

/** Whether the task, or a function that it waits for, was cancelled and waits in a block. */
function cleansUpInBlock({ result, operands = [], awaiting, isCleaningUp }: Task): boolean {
  if (result !== undefined) return false;
  if (awaiting === undefined) return operands.some(cleansUpInBlock);
  if (isCleaningUp === true && awaiting.place === "block") return true;
  return [awaiting.task, ...(awaiting.cancelled ?? [])].some(cleansUpInBlock);
}
