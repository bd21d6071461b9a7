/**
 * The reference model: what a history must give if its turns run one after the other, and nothing sleeps or crashes. It finds the faults
 * that all twins have in common, and imports nothing of MaceKen.
 */
import { convert, show } from "./data.ts";
import { type DirectMethod, linesOfError } from "./interpreter.ts";
import { endJob, failure, Findings, type Key, labelOf, ModelTurn } from "./model-turn.ts";
import { kindOf, type Message, ownerOf, paths, type Program, type Script } from "./program.ts";

interface Outcome {
  readonly ok: boolean;
  /** The key of the turn has itself called `end()` or `erase()`. */
  readonly hasEnded?: boolean;
  readonly lines: readonly string[];
}

export class Model {
  readonly program: Program;
  keys = new Map<string, Key>();
  version = 1;
  tick = 0;
  /** By the name of each turn. */
  readonly findings = new Map<string, Findings>();
  /** The messages that the hub has got, by their sender. */
  readonly told = new Map<string, string[]>();
  /** The answers and outside calls of this tick. The first line of each says what it is. */
  outputs: (readonly string[])[] = [];
  /** The rows of the global lists at the beginning of this tick, and after each of its turns. */
  globalStates: string[][] = [];
  /** The keys that were erased in this tick. */
  erased: string[] = [];

  constructor(program: Program) {
    this.program = program;
  }

  beginTick(tick: number): void {
    this.tick = tick;
    this.outputs = [];
    this.erased = [];
    this.globalStates = [this.globalRows()];
  }

  deliver(turn: string, { to, via, body, other = [] }: Message): void {
    const { ok, lines, hasEnded } = this.#run(turn, to, via === "make" || via === "read" ? via : "call", body);
    const key = this.keys.get(to);
    if (!ok || (via !== "ask" && via !== "later")) this.#answer(turn, lines);
    else if (key === undefined) this.#answer(turn, hasEnded ? lines : linesOfError(failure("MK_ERASED")));
    else if (via === "ask") key.asked.push(turn);
    else {
      const second = this.#run(`${turn} resumed`, to, "call", other);
      this.keys.get(to)?.marks.push(`left ${turn}`);
      this.#answer(turn, second.ok ? [...lines, ...second.lines] : second.lines);
    }
  }

  fireTimers(): void {
    for (const path of paths) {
      const key = this.keys.get(path);
      if (key?.timer?.tick !== this.tick) continue;
      const turn = `timer of ${path} in tick ${this.tick}`;
      const { ok, lines } = this.#run(turn, path, "call", key.timer.body);
      if (ok) this.outputs.push([turn, ...lines]);
    }
    for (const key of this.keys.values()) {
      if (key.alarmTick !== this.tick) continue;
      key.marks.push(`alarm in tick ${this.tick}`);
      key.alarmTick = undefined;
    }
  }

  /** The effects that jobs await are paused until the history is over. */
  resumeEffects(): void {
    for (const key of this.keys.values()) if (key.job === "effect") endJob(key, "done");
  }

  /** A key whose upgrade fails stays as it was, and is missing from its lists. */
  upgrade(failing: ReadonlySet<string>): void {
    this.version++;
    for (const key of this.keys.values()) {
      const { path, data } = key;
      key.listed = undefined;
      if (failing.has(path)) continue;
      if (kindOf(path) !== "tasks") {
        convert(data, key.version, this.version);
        if (data.isRestless) key.marks.push(`upgraded from ${key.version}`);
      }
      key.version = this.version;
      key.watched = data.value;
      key.admitted = labelOf(data, this.version);
      if (kindOf(path) !== "orgs") key.listed = { value: data.value, topic: data.topic, label: key.admitted };
    }
  }

  read({ to, body }: Message): readonly string[] {
    return this.#run("live", to, "read", body).lines;
  }

  globalRows(): string[] {
    return new ModelTurn(this, new Findings()).globalRows();
  }

  dump(path: string): readonly string[] {
    const key = this.keys.get(path);
    if (key?.version !== this.version) return linesOfError(failure(key ? "MK_UPGRADE_FAILED" : "MK_NO_SUCH_KEY"));
    return [`fields ${show(key.data)}`, `marks ${key.marks.toSorted()}`];
  }

  #answer(turn: string, lines: readonly string[]): void {
    this.outputs.push([`answer to ${turn}`, ...lines]);
  }

  #run(name: string, path: string, method: DirectMethod, body: Script): Outcome {
    const findings = new Findings();
    this.findings.set(name, findings);
    for (;;) {
      const turn = new ModelTurn(this, findings);
      try {
        const { lines } = turn.call(path, method, { turn: name, first: path, body });
        if (turn.isVoid) continue;
        const hasEnded = turn.keys.get(path)!.data.isGone;
        if (method !== "read") this.#commit(turn);
        return { ok: true, lines, hasEnded };
      } catch (error) {
        if (!turn.isVoid) return { ok: false, lines: linesOfError(error) };
      }
    }
  }

  #commit(turn: ModelTurn): void {
    this.keys = new Map();
    for (const [path, key] of turn.keys) {
      if (!turn.isGone(path)) this.keys.set(path, key);
      else for (const asked of key.asked) this.#answer(asked, linesOfError(failure("MK_ERASED")));
    }
    for (const asked of turn.released) this.#answer(asked, ["released"]);
    for (const text of turn.effects) this.outputs.push([text]);
    for (const [from, text] of turn.laterEffects)
      if (!turn.erased.has(from) && !turn.erased.has(ownerOf(from))) this.outputs.push([text]);
    for (const [from, text] of turn.told) this.told.set(from, [...(this.told.get(from) ?? []), text]);
    this.erased.push(...turn.erased);
    this.globalStates.push(this.globalRows());
  }
}
