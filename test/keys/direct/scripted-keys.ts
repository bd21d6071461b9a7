/** Keys and a named service whose handlers and `restarted()` run what a test gives them, on one kernel with real sorted files. */
import { app, direct, Rejection, Service, volatile } from "#maceken/index.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

export type Code = (key: any) => unknown;
const codes: Code[] = [];
export const numberOf = (code: Code): number => (codes.includes(code) ? codes.indexOf(code) : codes.push(code) - 1);
export const hooks: { restarted?: Code | undefined; volatile?: (() => void) | undefined } = {};

export function refuse(): never {
  throw new Rejection("no", { code: "NO" });
}

class Tally {
  count = volatile(() => 0);
}

class Plain extends Service {
  static readonly messages = {
    make: { creates: true },
    run: true,
    later: { failure: "answer" },
    read: { readOnly: true },
    whenOpen: { guard: (key: Plain) => key.isOpen, otherwise: "defer" },
  } as const;
  entries: unknown[] = [];
  tally = new Tally();
  count = volatile(() => 0);
  isOpen = volatile(() => (hooks.volatile?.(), false));
  #hidden = volatile(() => 0);

  /** Changes each sort of volatile field. */
  add() {
    this.count++;
    this.#hidden++;
    this.tally.count++;
  }
  get counts() {
    return [this.count, this.#hidden, this.tally.count];
  }
  run(code: number): any {
    return codes[code]!(this);
  }
  make(code: number) {
    return this.run(code);
  }
  read(code: number) {
    return this.run(code);
  }
  whenOpen(code: number) {
    return this.run(code);
  }
  async later(code: number, cleanUp?: number) {
    try {
      await this.turn.sleep(10);
      return this.run(code);
    } catch (error) {
      if (cleanUp === undefined) throw error;
      return this.run(cleanUp);
    }
  }
  async after(event: unknown, code: number) {
    await event;
    this.run(code);
  }
}

class ScriptedKey extends Plain {
  constructor(_id: string) {
    super();
  }
  restarted() {
    hooks.restarted?.(this);
  }
}

export const callee = (id: string, code: Code, method = "run") =>
  (direct as any)(ScriptedKey, id)[method](numberOf(code));

export interface Setting {
  /** Where the keys "a", "b" and "c" are. Default: awake, and started. */
  readonly keys?: "asleep" | "recovered";
  readonly sleep?: boolean;
}

export function startKeys({ keys, sleep = true }: Setting = {}) {
  hooks.restarted = undefined;
  hooks.volatile = undefined;
  let sleeps = keys === "asleep";
  const shop = (app({ version: 1, parts: false }) as any)
    .keyed("accounts/:id", ScriptedKey, { sleep })
    .service("desk", () => new Plain());
  const node = new KernelOnFiles(shop, { sleepsNow: () => sleeps });
  const targetOf = (id: string, method: string) => (id === "desk" ? `desk.${method}` : `accounts.--${id}.${method}`);
  const call = (id: string, code: Code, method = "run"): any => node.call(targetOf(id, method), [numberOf(code)]);
  for (const id of "abc") call(id, () => {}, "make");
  sleeps = false;
  if (keys === "recovered") node.restart();
  return {
    node,
    call,
    /** Lets a minute pass, and returns the outcome. */
    wait(id: string, method: string, ...given: Code[]): any {
      const outcome = node.ask(targetOf(id, method), given.map(numberOf));
      node.pass(60_000);
      return outcome();
    },
    counts: (id: string) => call(id, (key) => key.counts, "read"),
    entries: (id: string) => call(id, (key) => key.entries, "read"),
    warnings: () => node.notes.filter(({ message }) => message.includes("volatile fields")),
  };
}
