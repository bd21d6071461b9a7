/** Draws a program of two teams from a seed. */
import { Random } from "../../lib/random.ts";
import type { Action, AppName, Event, Message, Program, Release, Script, Step, Team, Via, Wait } from "./program.ts";
import { passedOn, refusable } from "./program.ts";

export const keyNames = ["a", "b", "c", "d"];
/** Some delays end at the very moment of a retry. */
const delaysMs = [0, 300, 1_000, 3_000, 7_000, 20_000, 100_000];

export function drawProgram(seed: number): Program {
  return new Drawing(seed).program();
}

class Drawing {
  readonly #seed: number;
  readonly #random: Random;
  /** Such a program has no letters for an operator, because they would rightly fill its small quota. */
  readonly #hasFewLetters: boolean;
  readonly #releases: Readonly<Record<AppName, readonly Release[]>>;
  readonly #teams: Readonly<Record<AppName, Team>>;

  constructor(seed: number) {
    const random = new Random(seed);
    this.#seed = seed;
    this.#random = random;
    this.#hasFewLetters = random.chance(12);
    // A shop that refuses nothing is not deployed at the end, so it has to notice the new start of billing.
    this.#releases = { shop: this.#drawReleases(random.from([0, 50])), billing: this.#drawReleases(65) };
    this.#teams = {
      shop: this.#team("shop", random.from(["app", "app", "app", "message"])),
      billing: this.#team("billing", random.from(["app", "app", "nowhere"])),
    };
  }

  program(): Program {
    return { seed: this.#seed, ...this.#teams, history: this.#several(6, 24, () => this.#event()) };
  }

  #several<T>(min: number, max: number, draw: () => T): T[] {
    return Array.from({ length: min + this.#random.below(max - min + 1) }, draw);
  }

  #drawReleases(refusedPercent: number): Release[] {
    const random = this.#random;
    return this.#several(2, 4, () => ({
      refuses: refusable.filter(() => random.chance(refusedPercent)),
      sends: random.from(refusable),
      ...(random.chance(8) && { repairs: true as const }),
    }));
  }

  #team(app: AppName, holds: Team["holds"]): Team {
    const random = this.#random;
    return {
      holds,
      first: this.#releases[app][0]!,
      ...(random.chance(35) && { parts: 2 }),
      ...(random.chance(60) && { sleep: random.from(["idle", "often"] as const) }),
      ...(this.#hasFewLetters && { maxDeadLetters: 1 + random.below(3) }),
    };
  }

  #event(): Event {
    const random = this.#random;
    const caller = this.#teams.billing.holds !== "nowhere" && random.chance(20) ? "billing" : "shop";
    const isOfCaller = random.chance(55);
    const app = isOfCaller ? caller : random.from(["shop", "billing"] as const);
    const action = isOfCaller ? this.#request(app) : this.#disturbance(app);
    return { ...action, app, ...(random.chance(30) && { gap: random.below(40) }) };
  }

  #request(app: AppName): Action {
    const random = this.#random;
    const order = random.from(keyNames);
    if (random.chance(25)) return { op: random.from(["cancel", "cancel", "erase"] as const), order };
    const vias: Via[] = ["message", "message", "keyed"];
    if (this.#teams[app].holds === "app") vias.push("void", "void", "timer");
    if (!this.#hasFewLetters) vias.push("unkeyed");
    return { op: "job", order, via: random.from(vias), body: this.#script(0) };
  }

  #disturbance(app: AppName): Action {
    const random = this.#random;
    const percent = random.below(100);
    if (percent < 30) return { op: "wait", ms: random.from([...delaysMs, 1_000, 2_000, 400_000]) };
    if (percent < 45) return { op: random.from(["retry", "drop", "snapshot"] as const) };
    if (percent < 70)
      return { op: "kill", part: random.below(2), operations: random.below(12), downMs: random.from([5, 800, 4_000]) };
    return { op: "deploy", release: random.from(this.#releases[app]), ...(random.chance(50) && { isClean: true }) };
  }

  #script(depth: number): Script {
    return this.#several(1, depth === 0 ? 3 : 2, () => this.#step(depth));
  }

  #step(depth: number): Step {
    const random = this.#random;
    if (!this.#hasFewLetters && random.chance(15)) {
      const { isFinal, ...message } = this.#message();
      if (random.chance(75)) return { wait: message, isOneWay: true };
      return { wait: { ...message, form: random.from(passedOn) } };
    }
    const wait = this.#wait(depth);
    // The "hold" of one message covers only the joins and helpers that its handler awaits when the refusal comes.
    const mayBeStored = wait.op === "send" || this.#teams.shop.holds === "app";
    return {
      wait,
      ...(random.chance(15) && mayBeStored && { storedMs: random.from(delaysMs) }),
      ...(random.chance(8) && { catches: true }),
    };
  }

  #wait(depth: number): Wait {
    const random = this.#random;
    if (depth > 0 && random.chance(12)) return { op: "sleep", ms: random.from(delaysMs) };
    if (depth >= 3 || random.chance(40 + 15 * depth)) return this.#message();
    const op = random.from([
      "within",
      "within",
      "helper",
      "helper",
      "all",
      "all",
      "race",
      "any",
      "allSettled",
    ] as const);
    if (op === "helper") return { op, body: this.#script(depth + 1) };
    if (op === "within") return { op, ms: random.from(delaysMs), of: [this.#wait(depth + 1)] };
    return { op, of: this.#several(2, 3, () => this.#wait(depth + 1)) };
  }

  #message(): Message {
    const random = this.#random;
    return {
      op: "send",
      account: random.from(keyNames),
      ...(random.chance(50) && { form: random.from(["plain", ...refusable] as const) }),
      ...(random.chance(20) && { isLocal: true }),
      ...(random.chance(10) && { isFinal: true }),
    };
  }
}
