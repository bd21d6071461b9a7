/** Draws a program from a seed. Programs are small, because a fault needs a few features that meet, and not many. */
import { Random } from "../../lib/random.ts";
import { appNames, joins } from "./program.ts";
import type {
  Action,
  Effect,
  Event,
  Helper,
  Join,
  Message,
  Method,
  Program,
  Script,
  Step,
  Team,
  Wait,
} from "./program.ts";

/** Where a step is drawn. */
interface Place {
  /** How many methods and statements are around it. */
  readonly nesting: number;
  readonly isSync?: boolean;
  readonly isInLoop?: boolean;
}

type Choices<T> = readonly (readonly [weight: number, draw: () => T])[];

export function drawProgram(seed: number): Program {
  const random = new Random(seed);
  const drawer = new Drawer(random);
  // A call that is held behind another held call needs "hold" in both apps.
  const holdPercent = random.from([10, 40, 90]);
  return { seed, shop: drawer.team(holdPercent), billing: drawer.team(holdPercent), history: drawer.history() };
}

const deeper = (place: Place): Place => ({ ...place, nesting: place.nesting + 1 });

class Drawer {
  readonly #random: Random;
  /** How many more statements with steps of their own may be drawn. */
  #budget = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  #choose<T>(choices: Choices<T>): T {
    let left = this.#random.below(choices.reduce((sum, [weight]) => sum + weight, 0));
    for (const [weight, draw] of choices) {
      left -= weight;
      if (left < 0) return draw();
    }
    throw new Error("there is no choice");
  }

  #some<T>(min: number, max: number, draw: () => T): T[] {
    return Array.from({ length: min + this.#random.below(max - min + 1) }, draw);
  }

  /** The weight of a choice that has steps of its own. */
  #nested(weight: number, { nesting }: Place): number {
    return this.#budget > 0 && nesting < 5 ? weight : 0;
  }

  team(holdPercent: number): Team {
    const random = this.#random;
    return {
      ...(random.chance(holdPercent) && { holds: true }),
      ...(random.chance(30) && { sleep: random.from(["idle", "often"] as const) }),
    };
  }

  history(): Event[] {
    const isSaga = this.#random.chance(35);
    const actions = [
      isSaga ? this.#saga() : this.#job(),
      ...this.#some(0, isSaga ? 4 : 7, () => this.#actions()).flat(),
    ];
    const cancellation: Action = { op: this.#random.from(["stop", "cancel"] as const), which: 0 };
    if (this.#random.chance(isSaga ? 75 : 25)) actions.splice(1 + this.#random.below(2), 0, cancellation);
    if (this.#random.chance(35))
      actions.push({ op: "wait", ms: 6_000 }, { op: "dropLetter", which: this.#random.below(3) });
    return actions.map((action) => (this.#random.chance(15) ? { ...action, gap: this.#random.below(30) } : action));
  }

  #actions(): Action[] {
    const random = this.#random;
    const which = random.below(6);
    const wait = (): Action => ({ op: "wait", ms: random.from([20, 200, 700, 2_000, 6_000]) });
    const kill = { op: "kill", app: random.from(appNames), operations: random.below(12), downMs: 100 } as const;
    return this.#choose<Action[]>([
      [8, () => [wait()]],
      [4, () => [{ op: "stop", which }]],
      [
        2,
        () => [
          { op: "stop", which },
          { op: "wait", ms: random.from([0, 20, 200]) },
          { op: "stop", which },
        ],
      ],
      [4, () => [{ op: "cancel", which }]],
      [
        3,
        () => [
          { op: "wait", ms: 2_000 },
          { op: "dropLetter", which },
        ],
      ],
      [1, () => [{ op: "dropEffect", which }]],
      [5, () => [{ op: "wait", ms: random.from([0, 200, 2_000]) }, { op: "redo" }]],
      [1, () => [{ op: "retry" }]],
      [1, () => [{ op: "repair" }]],
      [2, () => [kill]],
      [1, () => [this.#job()]],
    ]);
  }

  #job(): Action {
    const random = this.#random;
    this.#budget = random.from([4, 6, 9, 13]);
    const place = { nesting: 0 };
    const main = (): Script =>
      this.#choose<Script>([
        [3, () => [{ op: "await", of: this.#join(place) }, ...this.#script(place, 0, 1)]],
        [2, () => this.#loop(place)],
        [2, () => [{ op: "await", of: this.#relay(place) }, ...this.#script(place, 0, 1)]],
        [5, () => this.#workflow(place)],
      ]);
    const body = this.#choose<Script>([
      [3, main],
      [1, () => [{ op: "void", of: this.#relay(place) }]],
      [3, () => [{ op: "keep", of: { op: "helper", body: main() } }, ...this.#awaitKept(50)]],
      [
        2,
        () => [{ op: "void", of: { op: random.from(["message", "send", "timer"] as const), ...this.#method(place) } }],
      ],
    ]);
    return { op: "job", body, ...(random.chance(15) && { isUnkeyed: true }) };
  }

  /** Parallel steps with compensations, in a call that can be stopped. */
  #saga(): Action {
    const random = this.#random;
    const place = { nesting: 3 };
    const leg = (): Wait => {
      this.#budget = random.below(3);
      const step = random.chance(65) ? this.#leg(place) : this.#try(place);
      return { op: "helper", body: [step, ...this.#check(), ...this.#script(place, 0, 1)] };
    };
    const join = (operand: () => Wait): Join =>
      random.chance(20)
        ? { op: "within", ms: random.from([50, 500, 3_000]), of: [operand()] }
        : { op: random.from(joins), of: this.#some(2, 3, operand) };
    const inner = (): Wait =>
      random.chance(50) ? join(leg) : { op: "helper", body: [{ op: "await", of: join(leg) }] };
    const step: Step = { op: "await", of: join(() => (random.chance(15) ? inner() : leg())) };
    const body = [random.chance(50) ? step : { ...this.#try(place), body: [step, ...this.#check()] }, ...this.#check()];
    return { op: "job", body: [{ op: "keep", of: { op: "helper", body } }, ...this.#awaitKept(50)] };
  }

  #awaitKept(percent: number): Step[] {
    return this.#random.chance(percent) ? [{ op: "await", of: { op: "kept" } }] : [];
  }

  /** Most rules concern calls that have waited, so most methods begin with an await, or with a statement around one. */
  #workflow(place: Place): Script {
    const first = this.#choose<Script>([
      [5, () => [{ op: "await", of: this.#wait(place) }, ...this.#check()]],
      [this.#nested(3, place), () => [this.#try(place)]],
      [3, () => [this.#leg(place)]],
      [1, () => []],
    ]);
    return [...first, ...this.#script(place, 0, this.#random.from([0, 1, 2]))];
  }

  #check(percent = 35): Step[] {
    return this.#random.chance(percent) ? [this.#throw()] : [];
  }

  /** A step of a workflow with its compensation. */
  #leg(outer: Place): Step {
    const place = deeper(outer);
    const step: Step = { op: "await", of: this.#wait(place) };
    const undo = this.#choose<Script>([
      [3, () => [this.#send(place)]],
      [3, () => [{ op: "ifReceipt", body: [this.#send(place)] }]],
      [
        5,
        () => [
          { op: "await", of: this.#random.chance(70) ? this.#message(place) : this.#wait(place) },
          ...this.#check(),
        ],
      ],
    ]);
    const body = [step, ...this.#check(50)];
    return this.#random.chance(75)
      ? { op: "try", body, catch: [...undo, { op: "rethrow" }] }
      : { op: "try", body, finally: undo };
  }

  /** A loop that skips its failed rounds, and a check behind it. */
  #loop(place: Place): Script {
    const inner = { ...place, isInLoop: true };
    const failing: Script = [{ op: "await", of: this.#wait(deeper(place)) }, this.#throw()];
    const round = this.#try(inner);
    return [
      { op: "loop", body: [this.#random.chance(50) ? round : { ...round, body: failing }] },
      ...this.#check(60),
      ...this.#script(deeper(place), 0, 1),
    ];
  }

  #method(outer: Place): Method {
    this.#budget--;
    const isSync = this.#random.chance(25);
    const place = { nesting: outer.nesting + 1, isSync };
    const steps = isSync ? this.#script(place, 0, 2) : this.#workflow(place);
    const isStoppable = !isSync && this.#random.chance(30);
    const body: Script = isStoppable
      ? [{ op: "keep", of: { op: "helper", body: steps } }, ...this.#awaitKept(100)]
      : steps;
    return { body, ...this.#returns(place, isSync ? 40 : 12), ...(isSync && { isSync }) };
  }

  #returns(place: Place, percent: number): Pick<Method, "returns"> {
    if (!this.#random.chance(percent)) return {};
    return { returns: this.#random.chance(65) ? this.#message(place) : this.#effect() };
  }

  #helper(outer: Place): Helper {
    this.#budget--;
    const place = { nesting: outer.nesting + 1 };
    return { op: "helper", body: this.#workflow(place), ...this.#returns(place, 8) };
  }

  #message(place: Place): Message {
    const random = this.#random;
    const plain = (): Method => ({ body: random.chance(25) ? [this.#throw()] : [], isSync: true });
    const method = random.chance(this.#nested(45, place)) ? this.#method(place) : plain();
    return {
      op: "message",
      ...method,
      ...(random.chance(25) && { isLocal: true }),
      ...(random.chance(22) && { isRefused: true }),
    };
  }

  /** A message that fails at once, or whose handler only returns the reply of other work. */
  #relay(place: Place): Message {
    const method = this.#choose<Method>([
      [2, () => ({ body: [{ op: "throw", error: "bug" }] })],
      [2, () => ({ body: [], returns: this.#relay(place) })],
      [2, () => ({ body: [], returns: { op: "message", body: [], isRefused: true } })],
      [2, () => ({ body: [], ...this.#returns(place, 100) })],
    ]);
    return { op: "message", ...method, ...(this.#random.chance(60) && { isSync: true }) };
  }

  #effect(): Effect {
    const random = this.#random;
    const fault = random.from([undefined, undefined, "rejects", "fails"] as const);
    return { op: "effect", ...(fault && { fault }), ...(random.chance(40) && { ms: random.from([400, 2_500]) }) };
  }

  #throw(): Step {
    return { op: "throw", error: this.#random.from(["rejection", "rejection", "bug", "bug", "lasting"] as const) };
  }

  #wait(place: Place): Wait {
    const random = this.#random;
    return this.#choose<Wait>([
      [8, () => ({ op: "sleep", ms: random.from([10, 100, 1_000, 5_000]) })],
      [6, () => this.#message(place)],
      [3, () => this.#effect()],
      [1, () => ({ op: "kept" })],
      [this.#nested(3, place), () => this.#helper(place)],
      [this.#nested(6, place), () => this.#join(place)],
    ]);
  }

  #join(place: Place): Join {
    const random = this.#random;
    const operand = (): Wait =>
      random.chance(this.#nested(70, place)) ? this.#helper(place) : this.#wait(deeper(place));
    this.#budget--;
    if (random.chance(25)) return { op: "within", ms: random.from([50, 500, 3_000]), of: [operand()] };
    return { op: random.from(joins), of: this.#some(2, random.from([2, 2, 3]), operand) };
  }

  #send(place: Place): Step {
    const later = (): Step => ({
      op: "void",
      of: { op: this.#random.from(["timer", "send"] as const), ...this.#method(place) },
    });
    return this.#choose<Step>([
      [5, () => ({ op: "void", of: this.#message(place) })],
      [3, () => ({ op: "void", of: this.#effect() })],
      [1, () => ({ op: "void", of: { op: "timer", body: [], isSync: true } })],
      [2, () => ({ op: "void", of: { op: "helper", body: [{ op: "await", of: this.#effect() }] } })],
      [this.#nested(1, place), later],
      [this.#nested(2, place), () => ({ op: "void", of: this.#helper(place) })],
      [this.#nested(1, place), () => ({ op: "sync", body: [this.#send({ ...deeper(place), isSync: true })] })],
    ]);
  }

  #script(place: Place, min: number, max: number): Script {
    return this.#some(min, max, () => this.#steps(place)).flat();
  }

  #steps(place: Place): Script {
    const inner = deeper(place);
    const sync = { nesting: inner.nesting, isSync: true };
    const keep = (): Script => [
      { op: "keep", of: this.#random.chance(60) ? this.#helper(place) : this.#join(place) },
      ...this.#script(inner, 0, 1),
      ...this.#awaitKept(70),
    ];
    return this.#choose<Script>([
      [place.isSync ? 0 : 8, () => [{ op: "await", of: this.#wait(place) }]],
      [9, () => [this.#throw()]],
      [3, () => [this.#send(place)]],
      [2, () => [{ op: "change" }]],
      [1, () => [{ op: "cancel" }]],
      [this.#nested(5, place), () => [this.#try(place)]],
      [this.#nested(2, place), keep],
      [this.#nested(3, place), () => this.#loop(place)],
      [this.#nested(1, place), () => [{ op: "using", body: this.#workflow(inner), finally: [this.#send(sync)] }]],
      [this.#nested(1, place), () => [{ op: "direct", body: this.#script(sync, 1, 3) }]],
    ]);
  }

  #try(outer: Place): Step & { op: "try" } {
    this.#budget--;
    const place = deeper(outer);
    const form = this.#random.below(10);
    return {
      op: "try",
      body: place.isSync || this.#random.chance(20) ? this.#script(place, 1, 2) : this.#workflow(place),
      ...(form < 7 && { catch: this.#block(place, 65) }),
      ...(form >= 6 && { finally: this.#block(place, 0) }),
    };
  }

  #block(place: Place, rethrowPercent: number): Script {
    const random = this.#random;
    const steps = this.#some(0, 2, () =>
      this.#choose<Script>([
        [5, () => [this.#send(place)]],
        [2, () => [{ op: "ifReceipt", body: [this.#send(place)] }]],
        [
          place.isSync ? 0 : 4,
          () => [{ op: "await", of: random.chance(50) ? this.#message(place) : this.#wait(place) }],
        ],
        [1, () => [{ op: "change" }]],
        [4, () => this.#steps(place)],
      ]),
    ).flat();
    if (random.chance(place.isInLoop ? 55 : 6))
      return [
        ...steps,
        { op: place.isInLoop ? random.from(["break", "continue", "continue", "return"] as const) : "return" },
      ];
    return random.chance(rethrowPercent) ? [...steps, { op: "rethrow" }] : steps;
  }
}
