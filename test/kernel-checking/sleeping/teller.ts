/**
 * The client of one bank. It sends one order at a time with an idempotency key, and compares each answer with the model
 * (bank-model.ts). After each recovery it first audits the bank, and then repeats the order that had no answer.
 */
import { MaceKenError } from "#maceken/base/error.js";
import type { Outcome } from "#maceken/base/rejection.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import type { SimulatedNode } from "../../lib/kernel-world/simulated-node.ts";
import type { KernelWorld } from "../../lib/kernel-world/world.ts";
import type { ScriptedClient } from "../client.ts";
import type { TellerScript, TellerStep } from "../scenario.ts";
import { hold } from "../witness.ts";
import { type Audit, BankModel, type BankOrder, inconsistencyOf, rejected } from "./bank-model.ts";

export interface TellerPorts {
  /** Has all idle keys of the node fall asleep. */
  requestSweep(node: SimulatedNode): void;
  /** Counts an event that the campaign must have met. */
  count(event: string): void;
}

type Upkeep = "sweep" | "flush" | "compact";

interface SentOrder {
  readonly order: BankOrder;
  readonly service: string;
  readonly key: string;
  /** What a request with this key must be answered. */
  answer: string | undefined;
}

/** A request of the node's present process. */
interface OpenRequest {
  readonly number: number;
  check(outcome: Outcome<unknown>): void;
}

export class Teller implements ScriptedClient {
  readonly #world: KernelWorld;
  readonly #script: TellerScript;
  readonly #ports: TellerPorts;
  readonly #steps: TellerStep[];
  /** All account IDs and handles that the script names. */
  readonly #ids = new Set<string>();
  readonly #handles = new Set<string>();
  /** The bank after the orders that were answered. */
  #model = new BankModel();
  readonly #answered: SentOrder[] = [];
  #open: OpenRequest[] = [];
  /** Set until the next order is answered. A recovery begins it again, so that the orders find the keys that the script expects. */
  #lastUpkeep: Upkeep | undefined;
  #isAuditDue = false;
  #waitsForQuiet = false;
  #isFinishing = false;

  constructor(world: KernelWorld, script: TellerScript, ports: TellerPorts) {
    this.#world = world;
    this.#script = script;
    this.#ports = ports;
    this.#steps = [...script.steps];
    for (const step of script.steps) {
      if ("account" in step) this.#ids.add(step.account);
      if ("handle" in step) this.#handles.add(step.handle);
    }
  }

  get isDone(): boolean {
    return this.#steps.length === 0 && this.#open.length === 0 && !this.#isAuditDue;
  }

  get waitsFor(): string {
    return `${this.#isAuditDue ? "an audit" : JSON.stringify(this.#steps[0])} of the bank ${this.#script.bank}`;
  }

  get #node(): SimulatedNode {
    return this.#world.nodes.get(this.#script.node)!;
  }

  started(node: SimulatedNode): void {
    if (node !== this.#node) return;
    this.#open = [];
    this.#isAuditDue = node.crashes > 0;
  }

  quiet(): void {
    if (!this.#waitsForQuiet) return;
    this.#waitsForQuiet = false;
    this.#steps.shift();
  }

  goOn(): void {
    const { answers, kernel } = this.#node;
    if (this.#open.some(({ number }) => !answers.has(number))) return;
    for (const { number, check } of this.#open.splice(0)) {
      const outcomes = answers.get(number)!;
      hold(outcomes.length === 1, () => `K10: ${this.waitsFor} was answered ${outcomes.length} times`);
      check(outcomes[0]!);
    }
    if (kernel === undefined) return;
    if (this.#isAuditDue) return this.#audit();
    while (this.#open.length === 0 && !this.#waitsForQuiet && this.#steps.length > 0) this.#take(this.#steps[0]!);
  }

  /** An order leaves the script only when it is answered, so that a recovery sends it again. */
  #take(step: TellerStep): void {
    switch (step.kind) {
      case "wait":
        this.#waitsForQuiet = true;
        return;
      case "sweep":
      case "flush":
      case "compact":
        this.#steps.shift();
        return this.#beginUpkeep(step.kind);
      case "repeat":
        return this.#repeat(this.#answered.at(-step.back)!, () => this.#steps.shift());
      default:
        return this.#order(step);
    }
  }

  #beginUpkeep(upkeep: Upkeep): void {
    this.#lastUpkeep = upkeep;
    if (upkeep === "sweep") this.#ports.requestSweep(this.#node);
    else this.#world.operate(this.#node, { kind: upkeep === "flush" ? "flushSorted" : "compact" });
  }

  // ---- orders

  #nameOf(account?: string): string {
    return nameOfPath(["banks", this.#script.bank, ...(account === undefined ? [] : ["accounts", account])]);
  }

  #order(order: BankOrder): void {
    const isForBank = order.kind === "open" || order.kind === "close" || order.kind === "dissolve";
    const after = this.#model.copy();
    const sent: SentOrder = {
      order,
      service: this.#nameOf(isForBank ? undefined : order.account),
      key: `${this.#script.bank} ${this.#answered.length}`,
      answer: after.apply(order),
    };
    if (order.kind === "pay") this.#countPayment(sent, order.payees);
    this.#send(sent, () => {
      this.#model = after;
      this.#lastUpkeep = undefined;
      this.#eraseAnswers(order);
      this.#answered.push(sent);
      this.#steps.shift();
    });
  }

  #repeat(sent: SentOrder, onAnswered: () => void): void {
    this.#ports.count("repeated orders");
    this.#send(sent, onAnswered);
  }

  #send({ order, service, key, answer }: SentOrder, onAnswered: () => void): void {
    const number = this.#world.request(this.#node, { service, method: order.kind, args: [order], key });
    const check = (outcome: Outcome<unknown>): void => {
      const found = answerIn(outcome);
      hold(found === answer, () => `K10: ${JSON.stringify(order)} was answered "${found}", and not "${answer}"`);
      onAnswered();
    };
    this.#open.push({ number, check });
  }

  /** An erasure takes the answers that are kept for the idempotency keys of the erased keys. */
  #eraseAnswers(order: BankOrder): void {
    const erasesAccount = order.kind === "close" && order.how === "erase";
    for (const sent of this.#answered) {
      const isErased = erasesAccount ? sent.service === this.#nameOf(order.account) : order.kind === "dissolve";
      if (isErased && sent.answer !== undefined) sent.answer = "MK_ERASED";
    }
  }

  /** Counts the payments by sleeping keys, by the state of their payees. */
  #countPayment({ service, answer }: SentOrder, payees: readonly string[]): void {
    const { keyed } = this.#node.kernel!.state;
    if (keyed!.has(service)) return;
    const existing = this.#model.accountIds;
    for (const payee of payees) {
      const state = !existing.includes(payee) ? "absent" : keyed!.has(this.#nameOf(payee)) ? "awake" : "sleeping";
      this.#ports.count(`direct calls of ${state} keys`);
    }
    if (answer!.includes("full")) this.#ports.count("direct calls that fail and are caught");
    if (answer === rejected) this.#ports.count("transactions that are undone");
  }

  // ---- audits

  #audit(): void {
    const args = [[...this.#ids].sort(), [...this.#handles]];
    const number = this.#world.request(this.#node, { service: this.#nameOf(), method: "audit", args });
    this.#open.push({ number, check: (outcome) => this.#checkAudit(outcome) });
  }

  #checkAudit(outcome: Outcome<unknown>): void {
    const what = `K1: ${this.#isFinishing ? "at the end" : "after a recovery"}, in the bank ${this.#script.bank}`;
    hold(outcome.ok, () => `${what}, the audit fails: ${String(outcome.error)}`);
    const audit = outcome.value as Audit;
    const wrong = inconsistencyOf(audit) ?? this.#differenceOf(audit);
    hold(wrong === undefined, () => `${what}, ${wrong}`);
    this.#isAuditDue = false;
    if (this.#isFinishing) return;
    this.#ports.count("audits after a recovery");
    if (this.#lastUpkeep !== undefined) this.#beginUpkeep(this.#lastUpkeep);
  }

  /** The order that has no answer yet may have run. */
  #differenceOf(audit: Audit): string | undefined {
    const difference = this.#model.differenceOf(audit, this.#isFinishing);
    const next = this.#steps[0];
    if (difference === undefined || next === undefined || !isOrder(next)) return difference;
    const after = this.#model.copy();
    after.apply(next);
    return after.differenceOf(audit, false) && difference;
  }

  /** Call it when all work has ended, and let the world run afterwards. Repeats every order, and then audits the bank. */
  finish(): void {
    this.#isFinishing = true;
    for (const sent of this.#answered) this.#send(sent, () => {});
    this.#isAuditDue = true;
  }
}

function isOrder(step: TellerStep): step is BankOrder {
  return "account" in step || step.kind === "dissolve";
}

function answerIn(outcome: Outcome<unknown>): unknown {
  if (outcome.ok) return outcome.value;
  return outcome.error instanceof MaceKenError ? outcome.error.code : rejected;
}
