/**
 * Runs a script as one handler of one key, and returns a line for each thing that it has seen. This is the application: the same code runs
 * on MaceKen (services.ts) and on the reference model (model-turn.ts), and imports neither.
 */
import { changes, type Data, groupOf, show } from "./data.ts";
import {
  type Change,
  crowdSize,
  ownerOf,
  type Query,
  type Script,
  type Selection,
  type Step,
  type Work,
} from "./program.ts";

export interface Row {
  readonly path: string;
  readonly value: number;
}

export interface Call {
  /** The name of the turn, and the key that has begun it. */
  readonly turn: string;
  readonly first: string;
  readonly body: Script;
  /** A random number, which a refusal carries back. Only direct calls have one. */
  readonly nonce?: number;
}

export interface Result {
  readonly lines: readonly string[];
  readonly value: number;
}

export type DirectMethod = "make" | "call" | "read";

/** All that a script needs of the platform. */
export interface Host {
  readonly path: string;
  readonly data: Data;
  direct(to: string, method: DirectMethod, call: Call): Result;
  page(query: Query): readonly Row[];
  select(selection: Selection): unknown;
  count(kind: Query["kind"], group: number): number;
  /** The keys in a group of the unique list. */
  holders(kind: Query["kind"], label: string): readonly string[];
  globalRows(): readonly string[];
  work(op: Work, n: number, body: Script): void;
  /** Adds a word unless the key has it, and returns whether it was new. */
  learn(word: number): boolean;
  random(): number;
  rejection(details: object): unknown;
  changing?(op: Change): void;
  /** Reports a state that no run may see, not even one that is undone. */
  complain?(rule: string): void;
}

/** The rest of a line after this sign is the text of an error. The twins must agree on it, but the model does not know it. */
export const textSign = " // ";
const maxEntries = 4;

export function linesOfError(error: any): string[] {
  return [...(error?.details?.lines ?? []), `error ${error?.code ?? "MK_HANDLER_FAILED"}${textSign}${error?.message}`];
}

export function interpret(host: Host, call: Call): Result {
  const interpreter = new Interpreter(host, call);
  interpreter.run(call.body);
  return { lines: interpreter.lines, value: host.data.value };
}

class Interpreter {
  readonly lines: string[] = [];
  readonly #host: Host;
  readonly #call: Call;

  constructor(host: Host, call: Call) {
    this.#host = host;
    this.#call = call;
  }

  run(script: Script): void {
    for (const step of script) this.#step(step);
  }

  #see(op: string, value: unknown): void {
    this.lines.push(`${op} in ${this.#host.path}: ${value}`);
  }

  #step({ op, n = 0, to = "", query, selection, body = [], other = [] }: Step): void {
    const host = this.#host;
    const { data } = host;
    const kind = n < 8 ? "items" : "tasks";
    switch (op) {
      case "show":
        return this.#see(op, show(data));
      case "page":
        return this.#see(op, show(host.page(query!)));
      case "select":
        return this.#see(op, show(host.select(selection!)));
      case "count":
        return this.#see(op, host.count(kind, groupOf(n)));
      case "holders":
        return this.#see(op, show(["x", "y", "z"].map((label) => host.holders(kind, label))));
      case "global":
        return this.#see(op, host.globalRows());
      case "learn":
        return this.#see(op, host.learn(n));
      case "refuse":
        throw host.rejection({ code: "REFUSED", lines: this.lines, nonce: this.#call.nonce });
      case "throw":
        throw new Error("a bug");
      case "call":
      case "make":
      case "read":
        return void this.#direct(to, op, body);
      case "try":
        return this.#try(() => this.run(body), other);
      case "finally":
        try {
          return this.run(body);
        } finally {
          this.run(other);
        }
      case "ifValue":
        return this.run(groupOf(data.value) === groupOf(n) ? body : other);
      case "ifCount":
        return this.run(host.count(kind, groupOf(n)) > n % 3 ? body : other);
      case "ifResult":
        return this.run(groupOf(this.#direct(to, "read", [])) === groupOf(n) ? body : other);
      case "hold":
        return this.#hold(body);
      case "entries":
        return this.#entries(n, body);
      case "each":
      case "join":
        for (const { path } of host.page(query!))
          this.#try(() => this.#direct(path, op === "each" ? "call" : "read", body), []);
        return;
      case "drain":
        return this.#drain(kind, groupOf(n), body);
      case "crowd":
        for (let index = 0; index < crowdSize; index++)
          this.#try(() => this.#direct(`/${kind}/c${index}`, "make", [{ op: "set", n: index + n }, ...body]), []);
        return;
      default:
        if (op in changes) this.#change(op as Change, n);
        else if (!data.isGone) this.#work(op as Work, n, body);
    }
  }

  #change(op: Change, n: number): void {
    this.#host.changing?.(op);
    changes[op](this.#host.data, n, this.#call.turn);
  }

  #work(op: Work, n: number, body: Script): void {
    const host = this.#host;
    // Nobody could reach the waiting work of a key that has ended.
    if (op === "end") host.work("release", n, []);
    if (op === "end" || op === "job") host.work("cancel", n, []);
    if (op === "end" || op === "erase") host.data.isGone = true;
    host.work(op, n, body);
  }

  #try(attempt: () => void, handler: Script): void {
    try {
      attempt();
    } catch (error) {
      this.lines.push(...linesOfError(error));
      this.run(handler);
    }
  }

  #pathOf(to: string): string {
    if (to === "back") return this.#call.first;
    return to === "" || to.startsWith("/") ? ownerOf(this.#host.path) + to : to;
  }

  #direct(to: string, method: DirectMethod, body: Script): number {
    const host = this.#host;
    const path = this.#pathOf(to);
    const nonce = host.random();
    try {
      const { lines, value } = host.direct(path, method, { ...this.#call, body, nonce });
      this.lines.push(...lines, `result of ${path}: ${value}`);
      return value;
    } catch (error: any) {
      if (error?.code !== "REFUSED") throw error;
      if (error.details.nonce !== nonce) host.complain?.("a call throws the error of other arguments");
      throw host.rejection({ ...error.details, nonce: this.#call.nonce });
    }
  }

  /** Keeps a new object and an old one in variables, while calls may change them and be rolled back. */
  #hold(body: Script): void {
    const { data } = this.#host;
    const old = data.box;
    const box = { count: 0, turn: this.#call.turn };
    const runBody = (): object => {
      this.run(body);
      return { old };
    };
    data.box = box;
    // The write barrier announces this write before the calls run.
    data.rich = runBody();
    for (const each of [old, box]) if (!Object.isFrozen(each)) each.count++;
    this.#see("hold", show([old, box, data.box]));
  }

  /** Iterates over a collection that calls back into this key may change. */
  #entries(n: number, body: Script): void {
    const { map, set, array } = this.#host.data;
    let count = 0;
    const visit = (entry: unknown): void => {
      this.#see("entries", show(entry));
      if (++count <= maxEntries) this.run(body);
    };
    const collection = [map, set, array][n % 3]!;
    if (n < 6) collection.forEach(visit);
    else for (const entry of collection) visit(entry);
  }

  /** Moves keys to the other group until none is left. `body` calls no other key, so each round shortens the list. */
  #drain(kind: Query["kind"], group: number, body: Script): void {
    const host = this.#host;
    for (let left = host.count(kind, group); host.count(kind, group) > 0; left--) {
      if (left === 0) return host.complain?.("a loop over a list does not end");
      const [row] = host.page({ kind, groups: [group], limit: 1 });
      this.#direct(row!.path, "call", [...body, { op: "set", n: group + 1 }]);
    }
  }
}
