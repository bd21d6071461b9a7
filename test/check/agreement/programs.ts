/** Small programs drawn from a seed: scripts for one or two nodes, and a service that follows them and logs each of its turns. */
import type { Address } from "#maceken/base/address.js";
import { refAddress } from "#maceken/codec/ref-value.js";
import { call, world, type Property, type WorldDefinition } from "#maceken/check/check.js";
import {
  app,
  effect,
  type Exclusive,
  type Messages,
  type Outcome,
  ref,
  Rejection,
  Service,
  type Timer,
  volatile,
} from "#maceken/index.js";
import { Random } from "../../lib/random.ts";

/** Each program draws from two or three of these groups, so that the steps of a group meet. */
const groups = {
  messages: ["send", "call", "call", "when", "reject"],
  timers: ["schedule", "schedule", "sleep", "cancel", "within"],
  periodic: ["every", "schedule", "sleep"],
  guards: ["guarded", "guarded", "open", "open", "shut"],
  exclusive: ["alone", "alone", "sleep"],
  events: ["wait", "signal", "signal"],
  effects: ["effect", "effect unheard", "effect when", "effects", "effect within"],
  loops: ["loop", "add", "remove"],
} as const;

export type StepKind = (typeof groups)[keyof typeof groups][number];
export const stepKinds: ReadonlySet<StepKind> = new Set(Object.values(groups).flat());

const withScript: readonly StepKind[] = ["send", "call", "when", "within", "schedule", "guarded", "alone"];
/** The last is far from due beside the others. */
const delaysMs = [0, 20, 20, 40, 50, 90, 1_000];

export interface Step {
  readonly kind: StepKind;
  readonly to: Address;
  readonly ms: number;
  readonly script: Script | undefined;
}

export interface Script {
  readonly name: string;
  readonly steps: readonly Step[];
}

export interface Program {
  readonly services: readonly Address[];
  readonly isKeyed: boolean;
  /** All services are on one node, where their owners take turns. */
  readonly isFair?: boolean;
  /** How its services notice a restart. */
  readonly notices: keyof typeof actors;
  /** Each client calls one service once. */
  readonly clients: readonly { readonly to: Address; readonly script: Script }[];
}

const effects = { pay: effect(async () => 1, { concurrency: 1 }) };
export const outcomes: readonly Outcome<unknown>[] = [
  { ok: true, value: 1 },
  { ok: false, error: new Rejection("declined") },
];

export class Actor extends Service<typeof effects> {
  static readonly messages: Messages<Actor> = {
    run: true,
    alone: true,
    guarded: { guard: (actor) => actor.isOpen, otherwise: "defer" },
  };
  static readonly exclusive: Exclusive<Actor> = ["alone"];
  readonly log: string[] = [];
  isOpen = false;
  readonly #keys = new Map([
    ["k", 1],
    ["l", 2],
  ]);
  readonly #periodic = new Map<string, { timer: Timer; left: number }>();
  #timer: Timer | undefined;
  #event: ReturnType<typeof this.turn.event<void>> | undefined;

  get isTicking(): boolean {
    return [...this.#periodic.values()].some(({ left }) => left > 0);
  }

  protected note(what: string): void {
    this.log.push(what);
  }

  async guarded(script: Script): Promise<void> {
    await this.run(script);
  }

  async alone(script: Script): Promise<void> {
    await this.run(script);
  }

  async run({ name, steps }: Script): Promise<string> {
    this.note(name);
    for (const [at, step] of steps.entries()) {
      if (step.kind === "reject") throw new Rejection("no");
      const label = `${name}.${at}`;
      try {
        if (!this.#take(step, label)) await this.#waitFor(step, label);
      } catch (error) {
        if (!(error instanceof Rejection) && (error as { code?: string }).code !== "MK_TIMED_OUT") throw error;
        this.note(`${label}!`);
      }
    }
    return name;
  }

  /** Returns false for a step that waits. */
  #take({ kind, to, ms, script }: Step, label: string): boolean {
    if (kind === "send") void ref<Actor>(to).run(script!);
    else if (kind === "guarded") void ref<Actor>(to).guarded(script!);
    else if (kind === "alone") void ref<Actor>(to).alone(script!);
    else if (kind === "when") this.turn.when(ref<Actor>(to).run(script!), this.answered, label);
    else if (kind === "effect when") this.turn.when(this.turn.outside("pay"), this.answered, label);
    else if (kind === "effect unheard") void this.turn.outside("pay");
    else if (kind === "schedule") this.#timer = this.turn.schedule(this.fired, ms, script!);
    else if (kind === "every")
      this.#periodic.set(label, { timer: this.turn.every(this.tick, ms || 30, label), left: 2 });
    else if (kind === "cancel") this.#timer?.cancel();
    else if (kind === "open" || kind === "shut") this.isOpen = kind === "open";
    else if (kind === "add") this.#keys.set("a", 3);
    else if (kind === "remove") this.#keys.delete(this.#keys.keys().next().value!);
    else if (kind === "signal") {
      this.#event?.resolve();
      this.#event = undefined;
    } else return false;
    return true;
  }

  async #waitFor({ kind, to, ms, script }: Step, label: string): Promise<void> {
    if (kind === "call") return this.note(`${label}=${await ref<Actor>(to).run(script!)}`);
    if (kind === "within") await this.turn.within(ms, ref<Actor>(to).run(script!));
    else if (kind === "sleep") await this.turn.sleep(ms);
    else if (kind === "wait") await (this.#event ??= this.turn.event());
    else if (kind === "effect") await this.turn.outside("pay");
    else if (kind === "effects") await Promise.all([this.turn.outside("pay"), this.turn.outside("pay")]);
    else if (kind === "effect within") await this.turn.within(ms, this.turn.outside("pay"));
    else
      for (const [key] of this.#keys) {
        this.note(`${label}${key}`);
        await this.turn.sleep(ms);
      }
    this.note(label);
  }

  private answered({ ok, value }: Outcome<unknown>, label: string): void {
    this.note(ok ? `${label}=${value}` : `${label}!`);
  }

  private async fired({ name, steps }: Script): Promise<void> {
    await this.run({ name, steps: steps.filter(({ kind }) => kind !== "reject") });
  }

  private tick(label: string): void {
    this.note(label);
    const periodic = this.#periodic.get(label)!;
    if (--periodic.left === 0) periodic.timer.cancel();
  }
}

class Forgetful extends Actor {
  isFresh = volatile(() => true);

  protected override note(what: string): void {
    super.note(this.isFresh ? `*${what}` : what);
    this.isFresh = false;
  }
}

class Wakeful extends Actor {
  restarted(): void {
    this.note("restarted");
  }
}

const actors = { not: Actor, "by a volatile field": Forgetful, "by restarted()": Wakeful };

export function drawProgram(seed: number): Program {
  const random = new Random(seed);
  const nodes = random.from(["one", "one", "two", "keyed"] as const);
  const named: Address[] = nodes === "two" ? ["a/it", "b/it"] : ["a/it"];
  const keyed = nodes === "keyed" ? ["x", "y"].map((key) => refAddress(ref<Actor>("b", key)) as Address) : [];
  const services = [...named, ...keyed];
  const all = Object.values(groups);
  const kinds = [all[seed % all.length]!, random.from(all), nodes === "one" ? [] : (["send", "call"] as const)].flat();
  let [names, left] = [0, 3 + random.below(3)];
  const script = (most: number): Script => {
    const name = String.fromCharCode(65 + names++);
    const steps: Step[] = [];
    while (steps.length < most && left-- > 0) {
      const kind = random.from(kinds);
      const inner = withScript.includes(kind) ? script(random.below(2)) : undefined;
      steps.push({ kind, to: random.from(services), ms: random.from(delaysMs), script: inner });
    }
    return { name, steps };
  };
  const clients = [2, 3].map((most) => ({ to: random.from(named), script: script(most) }));
  const notices = random.from(["not", "not", "not", "by a volatile field", "by restarted()"] as const);
  return { services, isKeyed: nodes === "keyed", notices, clients };
}

/** Three owners on one node, which send each other messages and set timers. */
export function drawFairProgram(seed: number): Program {
  const random = new Random(seed);
  const services: Address[] = ["a/it", "a/other", "a/third"];
  const kinds = random.from<readonly StepKind[]>([["send"], ["send", "call", "when"], ["schedule", "sleep", "every"]]);
  let names = 0;
  const script = (...steps: Step[]): Script => ({ name: String.fromCharCode(65 + names++), steps });
  const send = (to: Address, inner: Script): Step => ({ kind: "send", to, ms: 0, script: inner });
  // An order shows only where the work of two owners meets, so each owner reports to the first.
  const report = () => send(services[0]!, script());
  const step = (): Step => {
    const kind = random.from(kinds);
    const inner = withScript.includes(kind) ? script(...(random.chance(60) ? [report()] : [])) : undefined;
    // kernel-runs.ts cannot shift the phases of timers that have different periods.
    return { kind, to: random.from(services), ms: kind === "every" ? 20 : random.from(delaysMs), script: inner };
  };
  const work = services.slice(1).map((to) => send(to, script(step(), report())));
  const clients = [{ to: services[0]!, script: script(...work) }];
  return { services, isKeyed: false, isFair: true, notices: "not", clients };
}

function nodesOf({ services, isKeyed, isFair, notices }: Program): Parameters<typeof world>[0]["nodes"] {
  const make = () => new actors[notices]();
  const a = app({ version: 1 }).service("it", make).outside(effects);
  if (isFair === true) return { a: a.service("other", make).service("third", make) };
  return services.length === 1
    ? { a }
    : {
        a,
        b: isKeyed
          ? app({ version: 1 })
              .keyed("actors/:key", actors[notices] as new (key: string) => Service, { wasUnnamed: true })
              .outside(effects)
          : a,
      };
}

export function worldOf(program: Program, ...properties: Property[]): WorldDefinition {
  const { clients } = program;
  return world({
    nodes: nodesOf(program),
    clients: Object.fromEntries(clients.map(({ to, script }) => [script.name, [call<Actor>(to).run(script)]])),
    effects: { pay: () => outcomes },
    properties,
    mayWaitForever: true,
  });
}

/** The logs of all services. */
export function orderIn({ services }: Program, find: (address: Address) => unknown): string {
  return services.map((address) => (find(address) as Actor | undefined)?.log.join(" ")).join(" | ");
}

export function* stepsOf({ steps }: Script): Iterable<Step> {
  for (const step of steps) {
    yield step;
    if (step.script !== undefined) yield* stepsOf(step.script);
  }
}

export function programInWords({ clients, notices }: Program): string {
  const words = ({ name, steps }: Script): string =>
    `${name}[${steps.map(({ kind, to, ms, script }) => `${kind} ${ms}${script === undefined ? "" : ` ${to} ${words(script)}`}`).join(", ")}]`;
  return `${clients.map(({ to, script }) => `${to} ${words(script)}`).join("; ")}; notices restarts: ${notices}`;
}
