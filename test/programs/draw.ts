/**
 * Draws a program from a seed. Each program uses only some of the operations and services (swarm testing), so that the few which it has
 * meet each other often. No program waits for ever or runs for ever: every wait ends by a time limit or by `release`.
 */
import { Random } from "../lib/random.ts";
import { callees } from "./program.ts";
import type {
  Action,
  Client,
  EffectSetup,
  Event,
  Message,
  Method,
  Program,
  Return,
  Script,
  Step,
  Wait,
} from "./program.ts";

type Operation = Step["op"];
/** `withOverload` and `withImpatience` draw the others. */
type Happening = Exclude<Event["op"], "pause" | "backlog" | "giveUp">;

const hourMs = 3_600_000;
const maxDepth = 3;
const services = [
  "hub",
  "peer",
  "loose",
  "orgs/a",
  "orgs/b",
  "orgs/a/items/1",
  "orgs/a/items/2",
  "orgs/b/items/1",
  "orgs/a/tasks/1",
  "orgs/b/tasks/1",
];

/** An operation that is named several times is drawn more often. */
const words = <T extends string>(text: string) => text.split(/\s+/) as T[];
const actions =
  words<Action>(`write write write bulk replaceEvent throw bug bug refuse tooLong unstorable release close read read
  tell tell keep when send flood effect effect onEvent timer every everyByName cancelTimer spawn spawn cancel cancel onRestart onUpgrade onChange
  crowd end end erase erase direct direct tryDirect tryDirect join label`);
const returns = words<Return>(
  "forward forward forward returnEvent returnEffect returnSend returnLong returnUnsendable defer deferLater",
);
const waits =
  words<Wait>(`call call tryCall tryCall all race sleep sleep sleep event awaitEffect awaitKept awaitJob awaitSend within
  stream pages try try rescue finally using`);
/** Operations that matter to each other. Each program has two of these themes, and draws their operations more often. */
const themes = [
  "spawn spawn cancel cancel awaitJob sleep within try event",
  "try rescue finally using throw refuse tooLong unstorable sleep call",
  "bug bug try call awaitEffect forward awaitSend timer when",
  "erase crowd effect tell send timer keep defer",
  "end end event deferLater returnEvent onEvent sleep awaitSend release",
  "stream stream within spawn cancel erase end throw",
  "forward defer returnSend tryCall all race refuse throw",
  "read pages write bulk flood flood erase onUpgrade onUpgrade",
  "onRestart onUpgrade onChange write erase end tell",
  "close release tell call keep awaitKept end",
  "direct direct tryDirect tryDirect write write read join refuse throw",
  "direct direct tryDirect label erase end timer effect tell spawn cancel onChange onRestart",
  "timer every everyByName cancelTimer throw bug end erase",
].map((theme) => words<Operation>(theme));
const failures = new Set(words<Operation>("throw bug refuse tooLong unstorable"));
/** A block that cannot be committed would rightly leave no trace. */
const notInCleanup = new Set(words<Operation>("tooLong unstorable bulk label direct tryDirect"));
/** A hook that always fails would rightly stop a start, or lock its key. */
const inHooks = new Set(
  words<Operation>("write read release close tell flood keep when send timer everyByName effect cancel end erase"),
);
/** `born()` must start nothing that removes the key or makes it again, which could go on for ever. */
const inBorn = new Set(words<Operation>("write read timer effect close replaceEvent"));
const events =
  words<Happening>(`kill kill kill upgrade upgrade wait wait night night outage shortage partition repair snapshot compact
  rebuild retryLetters retryLetters dropLetters cancelCalls dropEffects pauseEffects resumeEffects firstWrite`);
const withMessage = new Set(words<Operation>("tell keep when flood forward defer call tryCall all race"));
const withAsyncBody = new Set(
  words<Operation>("spawn send timer awaitSend within stream pages try rescue finally using"),
);
const withCleanup = new Set(words<Operation>("try rescue finally"));
const withPlainBody = new Set(words<Operation>("onEvent returnSend every"));
const withHookBody = new Set(words<Operation>("onRestart onUpgrade onChange"));
const withTime = new Set(words<Operation>("sleep timer within"));

const tinyLimits: Readonly<Record<string, readonly number[]>> = {
  turnsPerStep: [3, 250],
  retryAttempts: [0, 1],
  maxDeferred: [1, 3],
  maxSuspended: [1, 4],
  maxDeadLetters: [1, 3],
  maxWaitingRequests: [2],
  maxIdempotencyKeys: [2, 5],
  keyMemoryBytes: [2_000],
  answerMemoryBytes: [0, 10_000],
  awakeBytes: [1, 5_000],
  inboxMemoryBytes: [300, 4_000],
  outboxMemoryBytes: [300, 4_000],
  outboxQuotaBytes: [9_000],
  maxMessageBytes: [4_000],
  unsyncedBytes: [1, 2_000],
  unsentAnswerBytes: [1],
  sleepingEffectLanes: [1, 2],
};

export function drawProgram(seed: number): Program {
  const drawing = new Drawing(seed);
  const recordsKeys = new Random(seed + 2 ** 26).chance(50);
  const overloaded = withOverload({ ...drawing.program(), recordsKeys }, new Random(seed + 2 ** 30));
  const program = withImpatience(overloaded, drawing, new Random(seed + 2 ** 27));
  const random = new Random(seed + 2 ** 29);
  if (random.chance(75)) return program;
  const at = random.below(program.history.length + 1);
  return { ...program, history: program.history.toSpliced(at, 0, ...readsDuringRebuild(random)) };
}

/** Draws a tiny budget for waiting work, pauses and backlogs. */
function withOverload(program: Program, random: Random): Program {
  if (random.chance(50)) return program;
  const hasBacklog = random.chance(50);
  const budget = hasBacklog
    ? { [random.from(["backlogBytes", "pinnedBytes"])]: 8_000 }
    : { backlogBytes: random.from([500, 3_000]) };
  const history = [...program.history];
  const insert = (event: Program["history"][number]) => history.splice(random.below(history.length + 1), 0, event);
  if (hasBacklog) insert({ op: "backlog", of: random.from(["timers", "messages"]), isShort: random.chance(50) });
  for (let pauses = random.below(3); pauses > 0; pauses--)
    insert({ op: "pause", mayFinish: random.chance(75), gap: random.below(12) });
  return { ...program, limits: { ...program.limits, ...budget }, history };
}

/** Draws clients that give up. */
function withImpatience(program: Program, drawing: Drawing, random: Random): Program {
  if (random.chance(50)) return program;
  const history = [...program.history];
  for (let count = 1 + random.below(3); count > 0; count--) {
    const calls = Array.from({ length: 2 + random.below(5) }, () => ({
      ...drawing.callToShop(),
      parts: Array.from({ length: random.from([1, 1, 2]) }, () => random.below(2)),
    }));
    const repeat = random.chance(60) && { repeatMs: random.from([0, 5, 2_000]) };
    history.splice(random.below(history.length + 1), 0, { op: "giveUp", calls, ...repeat, gap: random.below(30) });
  }
  return { ...program, history };
}

/** A rebuild of so few keys is over before a request from outside arrives, so the upgrade itself sends the readers. */
function readsDuringRebuild(random: Random): Event[] {
  const task = "orgs/a/tasks/1";
  const change = (): Step => ({
    op: "tryDirect",
    callee: "/tasks/1",
    body: [{ op: "write" }, { op: random.from(["read", "refuse", "end"] as const) }],
  });
  const readers = ["orgs/a", task].map(
    (to): Step => ({ op: "tell", to, via: "plain", body: [{ op: "write" }, { op: "read" }, change(), { op: "read" }] }),
  );
  return [
    { op: "request", client: "key", to: task, via: "plain", body: [{ op: "write" }] },
    { op: "request", client: "key", to: "hub", via: "plain", body: [{ op: "onUpgrade", body: readers }] },
    { op: "upgrade", isClean: random.chance(30) },
  ];
}

class Drawing {
  readonly #seed: number;
  readonly #random: Random;
  readonly #nightMs: number;
  readonly #near: readonly string[];
  readonly #actions: readonly Action[];
  readonly #returns: readonly Return[];
  readonly #waits: readonly Wait[];

  constructor(seed: number) {
    const random = new Random(seed);
    this.#seed = seed;
    this.#random = random;
    this.#nightMs = random.chance(20) ? 13 * hourMs : 15_000;
    this.#near = ["orgs/a", ...Array.from({ length: 1 + random.below(4) }, () => random.from(services))];
    const percent = random.from([10, 25, 50, 100]);
    const favoured = [random.from(themes), random.from(themes)].flatMap((theme) => [...theme, ...theme]);
    const choose = <T extends Operation>(all: readonly T[]) => [
      ...this.#some(all, percent),
      ...favoured.filter((op): op is T => all.includes(op as T)),
    ];
    this.#actions = ["write", ...choose(actions)];
    this.#returns = choose(returns);
    this.#waits = ["sleep", ...choose(waits)];
  }

  #some<T>(all: readonly T[], percent: number): T[] {
    const chosen = new Set([...new Set(all)].filter(() => this.#random.chance(percent)));
    return all.filter((each) => chosen.has(each));
  }

  program(): Program {
    const random = this.#random;
    const limits = this.#some(Object.entries(tinyLimits), random.from([0, 0, 15, 40]));
    const happenings = ["wait" as const, ...this.#some(events, random.from([30, 60, 100]))];
    if (this.#actions.includes("flood") && random.chance(50)) limits.push(["inboxMemoryBytes", [300]]);
    return {
      seed: this.#seed,
      parts: random.from([1, 1, 2]),
      sleep: random.from(["never", "idle", "idle", "often"]),
      holds: random.chance(25),
      nightMs: this.#nightMs,
      limits: Object.fromEntries(limits.map(([name, values]) => [name, random.from(values)])),
      born: random.chance(25)
        ? this.#script(maxDepth - 1, this.#only(inBorn)).map((step) => ({ ...step, body: [] }))
        : [],
      history: Array.from({ length: 8 + random.below(40) }, () => {
        const event = this.#event(random.chance(60) ? "request" : random.from(happenings));
        return random.chance(50) ? { ...event, gap: random.below(random.from([3, 12, 60])) } : event;
      }),
      ...(random.chance(60) && { effects: this.#effectSetup() }),
    };
  }

  callToShop(): Message {
    const { to, via, body } = this.#message(0);
    return { to: to === "peer" ? "orgs/b" : to, via, body };
  }

  #effectSetup(): EffectSetup {
    const random = this.#random;
    return {
      ...(random.chance(60) && { concurrency: random.from([1, 2]) }),
      ...(random.chance(40) && { rate: { count: random.from([2, 4]), per: random.from([10, 300]) } }),
      ...(random.chance(50) && { markStarts: true }),
      ...(random.chance(30) && { lanes: random.from([1, 3]) }),
      ...(random.chance(50) && { throttles: random.from(["effect", "key"] as const) }),
      ...(random.chance(50) && { pausesOwner: true }),
    };
  }

  #event(op: Happening): Event {
    const random = this.#random;
    switch (op) {
      case "request": {
        const { isFinal, ...message } = this.#message(0);
        return { op, client: random.from<Client>(["key", "key", "http", "http", "session", "once"]), ...message };
      }
      case "firstWrite":
        return { op, change: random.below(100) };
      case "kill":
        return {
          op,
          machine: random.below(6),
          operations: random.below(40),
          losesPower: random.chance(50),
          downMs: random.from([5, 200, 6_000]),
        };
      case "upgrade":
        return { op, isClean: random.chance(30) };
      case "wait":
        return { op, ms: random.from([5, 300, 2_000, 20_000]) };
      default:
        return { op };
    }
  }

  #message(depth: number): Message {
    const random = this.#random;
    const via = random.from<Method>(["plain", "plain", "plain", "waiting", "waiting", "waiting", "alone", "guarded"]);
    const isAsync = via === "waiting" || via === "alone";
    return {
      to: random.from(this.#near),
      via,
      body: isAsync ? this.#asyncScript(depth) : this.#script(depth, [...this.#actions, ...this.#returns]),
      ...(random.chance(12) && { relay: random.from(this.#near) }),
      ...(random.chance(12) && { isFinal: true }),
    };
  }

  #only(allowed: ReadonlySet<Operation>): Operation[] {
    return this.#actions.filter((op) => allowed.has(op));
  }

  #script(depth: number, operations: readonly Operation[]): Script {
    const length = depth > maxDepth ? 0 : this.#random.below(4 - Math.floor(depth / 2)) + (depth === 0 ? 1 : 0);
    const script: Step[] = [];
    for (let hasWaited = false; script.length < length;) {
      let op = this.#random.from(operations);
      // A script that fails in its first turn tries little, so that is rarer.
      if (failures.has(op) && !hasWaited) op = this.#random.from(operations);
      hasWaited ||= waits.includes(op as Wait);
      script.push(this.#step(op, depth + 1));
    }
    return script;
  }

  /** A script that often begins with a wait, so that its other steps run in a later turn. */
  #asyncScript(depth: number): Script {
    const script = this.#script(depth, [...this.#actions, ...this.#waits]);
    return depth <= maxDepth && this.#random.chance(50)
      ? [this.#step(this.#random.from(this.#waits), depth + 2), ...script]
      : script;
  }

  #step(op: Operation, depth: number): Step {
    const time = withTime.has(op) && { ms: this.#random.from([0, 0, 5_000, 2 * this.#nightMs]) };
    // The hub reads global lists, whose rows may be behind these messages in the same channel.
    if (op === "flood")
      return {
        op,
        ...this.#message(maxDepth + 1),
        ...(this.#random.chance(50) && { to: "hub" }),
        body: [{ op: "read" }],
      };
    if (op === "direct" || op === "tryDirect")
      return { op, callee: this.#random.from(callees), body: this.#script(depth, this.#actions) };
    if (withMessage.has(op)) return { op, ...this.#message(depth) };
    if (withCleanup.has(op) && this.#random.chance(40)) {
      const allowed = [
        ...this.#actions.filter((each) => !notInCleanup.has(each)),
        "sleep",
        "sleep",
        "awaitEffect",
      ] as const;
      return { op, body: this.#asyncScript(depth), cleanup: this.#script(Math.max(depth, maxDepth), allowed) };
    }
    if (withAsyncBody.has(op)) return { op, ...time, body: this.#asyncScript(depth) };
    if (withPlainBody.has(op)) return { op, body: this.#script(depth, this.#actions) };
    if (withHookBody.has(op)) return { op, body: this.#script(depth - 1, this.#only(inHooks)) };
    return { op, ...time };
  }
}
