/** Follows the tries of one twin's turns, and checks that a handler runs again only for a reason that the manual gives. */
import type { Violation } from "../judge.ts";
import type { Model } from "./model.ts";
import { kindOf, type Message, type Program } from "./program.ts";
import type { Stage } from "./services.ts";

export class Referee implements Stage {
  readonly violations: Violation[] = [];
  afterUpgrade: [turn: string, message: Message] | undefined;
  /** Lists are rebuilt in this tick, so turns may have to wait. */
  mayWait = false;
  readonly renewsVolatiles: boolean;
  readonly #model: Model;
  #failing: ReadonlySet<string> = new Set();
  /** The turn whose handler has begun in the present try. */
  #turn: string | undefined;
  #hasEnteredVolatile = false;

  constructor(model: Model, renewsVolatiles = false) {
    this.renewsVolatiles = renewsVolatiles;
    this.#model = model;
  }

  get program(): Program {
    return this.#model.program;
  }

  get version(): number {
    return this.#model.version;
  }

  get mayRepeat(): boolean {
    return this.#model.findings.get(this.#turn!)?.mayRepeat === true;
  }

  get keepsWords(): boolean {
    const isSafeFromRepeats = this.renewsVolatiles || !(this.mayWait || this.mayRepeat);
    return isSafeFromRepeats && this.#model.findings.get(this.#turn!)?.unlearns === false;
  }

  complain(rule: string, what = this.#turn ?? "between turns"): void {
    if (this.violations.some((known) => known.rule === rule)) return;
    this.violations.push({ rule, detail: `tick ${this.#model.tick}, ${what}` });
  }

  begins(turn: string): void {
    if (this.#turn === turn && !this.mayRepeat) this.complain("a handler runs twice in one try");
    this.#turn = turn;
  }

  entersVolatile(): void {
    this.#hasEnteredVolatile = true;
  }

  /** `need`: what the input waits for, if it will be tried again. */
  endsTry(need: string | undefined): void {
    const isForDisk = need === "read" || need === "sweep";
    const isAllowed = need === "list" || need === "erasure" || (isForDisk && !this.#hasEnteredVolatile);
    if (this.#turn !== undefined && need !== undefined && !isAllowed)
      this.complain(`a handler runs again after a wait for "${need}"`);
    this.#turn = undefined;
    this.#hasEnteredVolatile = false;
  }

  /**
   * Returns the keys whose next upgrade fails. The failure of an awake key would rightly stop the start, and the timers and outcomes of a
   * failed key would become dead letters.
   */
  planUpgrade(message: [string, Message], isAwake: (path: string) => boolean): ReadonlySet<string> {
    const { keys, tick, version } = this.#model;
    const brittle = [...keys.values()].filter(({ path, data, timer, alarmTick, job }) => {
      const expectsInput = (timer !== undefined && timer.tick >= tick) || alarmTick !== undefined || job === "effect";
      return version % 2 === 1 && kindOf(path) === "items" && data.isBrittle && !expectsInput && !isAwake(path);
    });
    this.afterUpgrade = message;
    this.#failing = new Set(brittle.map(({ path }) => path));
    return this.#failing;
  }

  failsUpgrade(path: string): boolean {
    return this.#failing.has(path);
  }
}
