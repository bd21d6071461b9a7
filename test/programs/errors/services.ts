/** What all generated classes share (source.ts): how they write their entries, and reach other keys. Also their apps. */
import { app, direct, effect, MaceKenError, peerKeys, Rejection, Service } from "#maceken/index.js";
import { type ErrorFacts, type Facts, factsOfError, type Ledger, type Operand, type What } from "./ledger.ts";
import type { Effect, Team } from "./program.ts";

/** The run that is under way. Both apps have the same class. */
export const running = {} as { ledger: Ledger; isRepaired: boolean; triedEffects: Set<string>; Generated: typeof Flow };

export function describeError(error: unknown): ErrorFacts {
  const { name, message } = error as Error;
  if (!(error instanceof MaceKenError)) return factsOfError(name, message);
  const { callee } = (error.details ?? {}) as { callee?: string };
  return { ...factsOfError(error.code, message), ...(callee !== undefined && { isFromCallee: true }) };
}

/** A key is named after its level, which each message and each `direct` call raises. So a callee is never the caller's key. */
export class Flow extends Service {
  readonly level: number;
  readonly journal: number[] = [];
  changes = 0;
  /** The promises that a stop can cancel, by the IDs of their calls. */
  readonly promises = new Map<string, Promise<unknown>>();

  constructor(level: string) {
    super();
    this.level = Number(level);
  }

  note(what: What, call: string, id: string, depth: number, facts?: Facts): void {
    const { ledger } = running;
    const where = { key: `${ledger.app}/${this.level}`, previous: this.journal.at(-1) ?? -1, call, depth };
    this.journal.push(ledger.writeInTurn(what, id, { ...where, ...structuredClone(facts) }));
  }

  noteError(what: What, call: string, id: string, depth: number, error: unknown): void {
    this.note(what, call, id, depth, { error: describeError(error), ...(what === "entered" && { kind: "catch" }) });
  }

  inJoins(operands: readonly Operand[], around: readonly string[]): Operand[] {
    return operands.map(({ id, joins }) => ({ id, joins: [...around, ...joins] }));
  }

  errorsIn(results: readonly PromiseSettledResult<unknown>[]): ErrorFacts[] {
    return results.flatMap((result) => (result.status === "rejected" ? [describeError(result.reason)] : []));
  }

  check(call: string, id: string, depth: number, kind: "rejection" | "bug" | "lasting"): void {
    if (kind === "bug" && running.isRepaired) return this.note("passed", call, id, depth);
    const error = kind === "rejection" ? new Rejection(`#${id}#`) : new TypeError(`#${id}#`);
    this.noteError("threw", call, id, depth, error);
    throw error;
  }

  callee(isLocal: boolean): unknown {
    const keys: any = peerKeys(isLocal === (running.ledger.app === "shop") ? "shop" : "billing");
    return keys.flows(String(this.level + 1));
  }

  directCallee(): unknown {
    return direct(running.Generated, String(this.level + 1));
  }

  keep(id: string, promise: Promise<unknown>): Promise<unknown> {
    this.promises.set(id, promise);
    return promise;
  }

  /** `call` and `depth` say where the program cancels. A stop from outside is a call of its own. */
  stop(target: string, count: number, call = `${target}!${count}`, depth = 0): void {
    const promise = this.promises.get(target);
    if (promise === undefined) return;
    this.note("cancelled", call, target, depth);
    this.turn.cancel(promise, `#${target}!${count}#`);
  }

  resource(method: string, call: string, suffix: string): Disposable {
    return new Resource(this, method, call, suffix);
  }
}

/** The value of a `using`, which runs a method of its key as its block. */
export class Resource {
  readonly flow: any;
  readonly method: string;
  readonly call: string;
  readonly suffix: string;

  constructor(flow: Flow, method: string, call: string, suffix: string) {
    this.flow = flow;
    this.method = method;
    this.call = call;
    this.suffix = suffix;
  }
  [Symbol.dispose](): void {
    this.flow[this.method](this.call, this.suffix);
  }
}

/** The schema of a message that the callee refuses until the repair. */
export const refusingSchema = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate(id: string): object {
      if (running.isRepaired) return { value: id };
      running.ledger.writeInTurn("refused", id, { error: { code: "MK_ARGUMENTS_INVALID", tag: id } });
      return { issues: [{ message: `#${id}#` }] };
    },
  },
};

/** The fake of the only effect. */
export function perform(id: string, { fault, ms }: Effect): void {
  if (ms !== undefined && !running.triedEffects.has(id)) {
    running.triedEffects.add(id);
    throw Object.assign(new Error("the provider is busy"), { retryAfterMs: ms });
  }
  if (fault === "rejects") throw new Rejection(`#${id}#`);
  if (fault === "fails" && !running.isRepaired) throw new Error(`#${id}#`);
}

export function appOf({ holds, sleep }: Team, Generated: typeof Flow): any {
  const built: any = app({ version: 1, parts: false, failure: holds ? "hold" : "answer" });
  const act = effect(async () => {}, { tries: 2 });
  return built.keyed("flows/:level", Generated, { sleep: sleep !== undefined }).outside({ act });
}
