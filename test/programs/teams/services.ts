/**
 * The services of both apps: orders interpret scripts, and the others receive their messages. A service sends the
 * number of each of its entries to a witness on a third node, so an entry counts only if its turn has survived.
 */
import { app, finalCall, MaceKenError, peerKeys, ref, Service } from "#maceken/index.js";
import type { Facts, Ledger, What } from "./ledger.ts";
import type { AppName, Message, Refusable, Release, Script, Team, Via, Wait } from "./program.ts";

/** The process whose turn is running. All releases share their classes, which look here for what differs. */
export const running = {} as { ledger: Ledger; app: AppName; team: Team; release: Release };

/** Each message carries this word, so that a search finds what an erasure has left. */
export const secret = "secret";

interface Lines {
  readonly texts: string[];
}

const refuses = (form: Refusable): boolean => running.release.refuses.includes(form);
const schemaOf = (validate: (value: unknown) => object) => ({ "~standard": { version: 1, vendor: "test", validate } });
const anything = schemaOf((value) => ({ value }));
const nothing = schemaOf(() => ({ issues: [{ message: "a currency is required" }] }));
const pending = new Promise<never>(() => {});
const asynchronous = schemaOf(() => pending);

function note(what: What, id: string, facts: Facts = {}): void {
  const at = running.ledger.propose(what, id, { app: running.app, ...facts });
  void ref<Witness>("witness/witness").confirm(at);
}

function charge(id: string, { texts }: Lines): string {
  note("ran", id, { value: texts.join() });
  return id;
}

export const codeOf = (error: unknown): string => (error instanceof MaceKenError ? error.code : (error as Error).name);

export class Witness extends Service {
  static readonly messages = { confirm: true } as const;

  confirm(at: number): void {
    running.ledger.commit(at);
  }
}

export class Account extends Service {
  static get messages(): any {
    return {
      plain: true,
      ...(!refuses("method") && { method: true }),
      schema: { args: [anything, refuses("schema") ? nothing : anything] },
      asyncSchema: { args: [anything, refuses("asyncSchema") ? asynchronous : anything] },
      from: { from: refuses("from") ? "http" : "peers" },
      rethrown: { failure: "answer" },
      forwarded: { failure: "answer" },
      erase: true,
    };
  }
  charges = 0;

  constructor(_id: string) {
    super();
  }
  plain(id: string, lines: Lines): string {
    this.charges++;
    return charge(id, lines);
  }
  method(id: string, lines: Lines): string {
    return this.plain(id, lines);
  }
  schema(id: string, lines: Lines): string {
    return this.plain(id, lines);
  }
  asyncSchema(id: string, lines: Lines): string {
    return this.plain(id, lines);
  }
  from(id: string, lines: Lines): string {
    return this.plain(id, lines);
  }
  async rethrown(id: string, lines: Lines): Promise<void> {
    await this.forwarded(id, lines);
  }
  forwarded(id: string, lines: Lines): unknown {
    this.plain(id, lines);
    return (ref<Witness>("witness/witness") as any).missing();
  }
  erase(): void {
    this.turn.erase();
  }
}

/** The named service that some releases lack. */
export class Desk extends Service {
  static readonly messages = { service: true } as const;

  service(id: string, lines: Lines): string {
    return charge(id, lines);
  }
}

/** The kind that some releases lack. Its keys end at once, because a kind that has keys cannot be removed. */
export class Receipt extends Service {
  static readonly messages = { kind: true } as const;

  constructor(_id: string) {
    super();
  }
  kind(id: string, lines: Lines): string {
    this.turn.end();
    return charge(id, lines);
  }
}

export class Order extends Service {
  static get messages(): any {
    const place = running.team.holds === "message" ? { failure: "hold" } : true;
    return { place, start: true, cancel: true, erase: true };
  }
  readonly order: string;
  readonly jobs = new Map<string, Promise<void>>();

  constructor(order: string) {
    super();
    this.order = order;
  }

  start(id: string, via: Via, body: Script): void {
    if (via === "void") void this.place(id, via, body);
    else if (via === "timer") this.turn.schedule(this.placeLater, 0, id, via, body);
    else void (ref(Order, this.order) as any).place(id, via, body);
  }

  async placeLater(id: string, via: Via, body: Script): Promise<void> {
    await this.place(id, via, body);
  }

  async place(id: string, via: Via, body: Script): Promise<string> {
    note("began", id, { order: this.order, via });
    const job = this.run(id, body, {});
    this.jobs.set(id, job);
    try {
      await job;
      note("ended", id);
    } catch (error) {
      note("ended", id, { error: codeOf(error) });
      if (codeOf(error) !== "MK_CANCELLED") throw error;
    } finally {
      this.jobs.delete(id);
    }
    return id;
  }

  cancel(): void {
    for (const [id, job] of this.jobs) {
      note("cancelled", id);
      this.turn.cancel(job);
    }
  }

  erase(): void {
    note("erased", "", { order: this.order });
    this.turn.erase();
  }

  /** `around` describes the expressions and `catch` blocks around a helper. */
  async run(frame: string, body: Script, around: Facts): Promise<void> {
    for (let index = 0; index < body.length; index++) {
      const id = `${frame}.${index}`;
      const { wait, isOneWay = false, storedMs, catches = false } = body[index]!;
      const isExpected = around.isExpected === true || catches;
      const mayLose = around.mayLose === true || hasUnseenJoin(wait, storedMs === undefined);
      const isStored = around.isStored === true || (storedMs !== undefined && wait.op !== "send");
      const awaited = this.evaluate(`${id}:`, wait, { ...around, isOneWay, isExpected, mayLose, isStored }, Promise);
      if (isOneWay) continue;
      if (storedMs !== undefined) await this.turn.sleep(storedMs);
      note("awaited", id);
      try {
        const value = await awaited;
        note("left", id, { value: answersIn(value) });
      } catch (error) {
        const code = codeOf(error);
        const { repairs = false } = running.release;
        note("left", id, { ...around, error: code, isExpected: isExpected || repairs });
        if (code === "MK_CANCELLED" || code === "MK_PARKED") throw error;
        if (code === "MK_TIMED_OUT" || code === "AggregateError" || catches) continue;
        if (!repairs) throw error;
        await this.run(`${id}repair`, [{ wait: { op: "send", account: "a", form: "plain" } }], around);
      }
    }
  }

  /** `joins` is the `Promise` of an async method, because only that one takes replies. */
  evaluate(id: string, wait: Wait, around: Facts, joins: any): any {
    switch (wait.op) {
      case "send":
        return this.send(id, wait, around);
      case "sleep":
        return this.turn.sleep(wait.ms);
      case "helper":
        return this.run(id, wait.body, around);
      case "within": {
        const deadline = Math.min(around.deadline ?? Infinity, running.ledger.now() + wait.ms);
        return this.turn.within(wait.ms, this.evaluate(`${id}0`, wait.of[0], { ...around, deadline }, joins));
      }
    }
    const isExpected = around.isExpected === true || wait.op === "any" || wait.op === "allSettled";
    const operands = wait.of.map((each, index) =>
      this.evaluate(`${id}${index}`, each, { ...around, isExpected }, joins),
    );
    return joins[wait.op](operands);
  }

  send(id: string, { account, form = running.release.sends, isLocal, isFinal }: Message, around: Facts): unknown {
    const peer = running.app === "shop" ? "billing" : "shop";
    const to = isLocal && form !== "kind" ? running.app : peer;
    const keys: any = peerKeys(to);
    const target =
      form === "service" ? ref<Desk>(`${to}/desk`) : keys[form === "kind" ? "receipts" : "accounts"](account);
    const lines: Lines = { texts: [`${secret}-${id}`] };
    note("asked", id, { ...around, to, form, value: lines.texts.join() });
    const reply = target[form](id, lines);
    lines.texts.push("changed after the sending");
    return isFinal ? finalCall(reply) : reply;
  }
}

/** Whether a join in the expression can be decided early without ending an await, so that no entry shows it. */
function hasUnseenJoin(wait: Wait, isAwaited: boolean): boolean {
  if (!isAwaited && (wait.op === "race" || wait.op === "all")) return true;
  return "of" in wait && wait.of.some((each) => hasUnseenJoin(each, isAwaited && wait.op === "within"));
}

/** The answers of messages in the result of an expression. */
function answersIn(result: unknown): string[] {
  if (typeof result === "string") return [result];
  if (Array.isArray(result)) return [...result].flatMap(answersIn);
  return result === undefined ? [] : answersIn((result as { value?: unknown }).value);
}

export function appOf({ holds, sleep }: Team, release: Release, version: number): any {
  const hasDesk = !release.refuses.includes("service");
  const options = { sleep: sleep !== undefined };
  let built: any = app({
    version,
    // The default holds the same calls as "hold", so releases alternate between the two.
    failure: holds !== "app" ? "answer" : version % 2 === 0 ? "hold" : undefined,
    removed: hasDesk ? [] : ["desk"],
  });
  built = built.keyed("orders/:id", Order, options).keyed("accounts/:id", Account, options);
  if (!release.refuses.includes("kind")) built = built.keyed("receipts/:id", Receipt, options);
  return hasDesk ? built.service("desk", () => new Desk()) : built;
}

export const witnessApp = app({ version: 1 }).service("witness", () => new Witness());
