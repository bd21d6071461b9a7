/**
 * One turn of the reference model: `direct` and lists as the manual describes them, on plain objects. It imports nothing of MaceKen, and
 * has no savepoints or indexes. A failed call leaves no trace because the turn begins again on fresh copies, and omits that call.
 */
import { clone, Data, groupOf, orderOf } from "./data.ts";
import { type Call, type DirectMethod, type Host, interpret, type Result, type Row } from "./interpreter.ts";
import { alarmTickAfter, kindOf, ownerOf, paths, type Program, type Query, type Script, type Work } from "./program.ts";
import { judgeSelection } from "./selection-judge.ts";

export interface Key {
  readonly path: string;
  readonly data: Data;
  version: number;
  /** What the lists show of the key. */
  listed?: { readonly value: number; readonly topic: number; readonly label: string } | undefined;
  /** The group of the unique list that the key has rightly entered, and has not left since. */
  admitted: string;
  /** The value that its aspect has last seen. */
  watched: number;
  marks: string[];
  /** The turns whose replies are deferred. */
  asked: string[];
  timer?: { readonly tick: number; readonly body: Script } | undefined;
  alarmTick?: number | undefined;
  job?: "event" | "sleep" | "effect" | undefined;
}

export interface World {
  readonly program: Program;
  readonly keys: ReadonlyMap<string, Key>;
  readonly version: number;
  readonly tick: number;
}

/** What is known of a turn from all its runs. */
export class Findings {
  /** The errors of the calls that fail, by the number of the call. */
  readonly failures = new Map<number, unknown>();
  /** A failed call has done something that a node may undo only by running the handler again. */
  mayRepeat = false;
  /** A word was learned and then undone, so a volatile index would be wrong. */
  unlearns = false;
}

export const labelOf = ({ label, alias }: Data, version: number): string => (version % 2 === 1 ? label : alias);
export const failure = (code: string): object => ({ code });
const byPath = (a: { path: string }, b: { path: string }): number => (a.path < b.path ? -1 : 1);

export class ModelTurn {
  readonly keys: Map<string, Key>;
  readonly effects: string[] = [];
  /** A job whose event has happened goes on in a turn of its own, unless this turn erases its key. */
  readonly laterEffects: [from: string, text: string][] = [];
  readonly told: [from: string, text: string][] = [];
  /** The turns whose deferred replies this one has resolved. */
  readonly released: string[] = [];
  readonly erased = new Set<string>();
  /** A call has failed for the first time, so the rest of this run means nothing. */
  isVoid = false;
  readonly #world: World;
  readonly #findings: Findings;
  readonly #stack: Key[] = [];
  /** The changes that are hard to undo, each with the depth at which its key has begun to run. */
  readonly #hazards: { readonly op: string; readonly depth: number }[] = [];
  /** The owners whose erasing calls have returned. Their own lists are empty. */
  readonly #unlisted = new Set<string | undefined>();
  #calls = 0;
  #writes = false;

  constructor(world: World, findings: Findings) {
    this.#world = world;
    this.#findings = findings;
    this.keys = new Map(world.keys);
  }

  /** Runs a handler: that of the turn's input, or that of a direct call. */
  call(path: string, method: DirectMethod, call: Call): Result {
    const { failures } = this.#findings;
    const number = this.#calls++;
    if (number === 0) this.#writes = method !== "read";
    if (this.isVoid || failures.has(number)) throw failures.get(number);
    const key = this.#open(path, method);
    const firstHazard = this.#hazards.length;
    const depth = this.#stack.push(key) - 1;
    try {
      const result = interpret(this.#hostOf(key, call), call);
      if (method !== "read") this.#finish(key, this.#stack.indexOf(key) === depth);
      return result;
    } catch (error) {
      if (!this.isVoid) this.#fail(number, error, depth, firstHazard);
      throw error;
    } finally {
      this.#stack.pop();
    }
  }

  #fail(number: number, error: unknown, depth: number, firstHazard: number): void {
    const findings = this.#findings;
    for (const later of findings.failures.keys()) if (later > number) findings.failures.delete(later);
    findings.failures.set(number, clone(error instanceof Error ? failure("MK_HANDLER_FAILED") : error));
    for (const hazard of this.#hazards.slice(firstHazard)) {
      findings.unlearns ||= hazard.op === "learn";
      findings.mayRepeat ||= (hazard.op === "freeze" && depth > 0) || (hazard.op === "delete" && hazard.depth < depth);
    }
    this.isVoid = true;
  }

  isGone(path: string): boolean {
    return this.erased.has(ownerOf(path)) || this.keys.get(path)?.data.isGone === true;
  }

  #open(path: string, method: DirectMethod): Key {
    const known = this.keys.get(path);
    if (this.isGone(path) || (known === undefined && method !== "make")) throw failure("MK_NO_SUCH_KEY");
    if (known !== undefined && known.version !== this.#world.version) throw failure("MK_UPGRADE_FAILED");
    if (known !== undefined && (method === "read" || known !== this.#world.keys.get(path))) return known;
    const key = known === undefined ? this.#make(path) : clone(known);
    this.keys.set(path, key);
    return key;
  }

  #make(path: string): Key {
    const { program, version } = this.#world;
    const data = new Data();
    if (kindOf(path) === "tasks") {
      if (!this.keys.has(ownerOf(path)) || this.isGone(ownerOf(path))) throw failure("MK_NO_SUCH_KEY");
      data.label = program.bornLabel ?? "";
    }
    return { path, data, version, admitted: "", watched: 0, marks: [], asked: [] };
  }

  /** Lists show each call that has returned. Aspects and the errors of lists wait for the end of the key's outermost handler. */
  #finish(key: Key, isOutermost: boolean): void {
    const { path, data } = key;
    if (isOutermost && key.watched !== data.value) {
      key.marks.push(`changed to ${data.value}`);
      key.watched = data.value;
    }
    if (this.erased.has(path)) this.#unlisted.add(path);
    if (kindOf(path) === "orgs" || this.isGone(path)) {
      key.listed = undefined;
      return;
    }
    const label = labelOf(data, this.#world.version);
    key.listed = { value: data.value, topic: data.topic, label };
    if (label !== key.admitted) key.admitted = "";
    if (!isOutermost) return;
    if (label !== key.admitted) {
      if (this.#holders(path, kindOf(path), label, false).length > 1) throw failure("MK_NOT_UNIQUE");
      this.#holders(path, kindOf(path), label, true);
    }
    if (data.overflows) throw failure("MK_LIST_FAILED");
    key.admitted = label;
  }

  // ---- lists

  /** With `needsAll`, it fails if a key is missing because its upgrade has failed. */
  #listed(kind: string, owner: string | undefined, needsAll = this.#writes): Key[] {
    if (this.#unlisted.has(owner)) return [];
    const prefix = `${owner}/${kind}/`;
    const keys = [...this.keys.values()].filter(({ path }) =>
      owner === undefined ? kindOf(path) === kind : path.startsWith(prefix),
    );
    if (needsAll && keys.some(({ version }) => version !== this.#world.version)) throw failure("MK_LIST_FAILED");
    return keys.filter(({ listed }) => listed !== undefined).sort(byPath);
  }

  #holders(reader: string, kind: string, label: string, needsAll = this.#writes): string[] {
    const isGlobal = this.#world.program.isUndivided === true && kind === "items";
    const keys = this.#listed(kind, isGlobal ? undefined : ownerOf(reader), needsAll);
    return keys.filter(({ listed }) => listed!.label === label).map(({ path }) => path);
  }

  #page(reader: string, { kind, groups, limit, offset = 0, reverse, from = [0] }: Query): Row[] {
    const rows = this.#listed(kind, ownerOf(reader))
      .map(({ path, listed }) => ({ path, value: listed!.value }))
      .filter(({ value }) => groups.includes(groupOf(value)) && orderOf(value)[0] >= from[0])
      .sort((a, b) => orderOf(a.value)[0] - orderOf(b.value)[0] || orderOf(a.value)[1] - orderOf(b.value)[1]);
    return (reverse ? rows.reverse() : rows).slice(offset, offset + limit);
  }

  globalRows(): string[] {
    const keys = this.#listed("items", undefined).sort((a, b) => groupOf(a.listed!.value) - groupOf(b.listed!.value));
    return keys.map(({ path, listed }) => `${path}=${listed!.value}`);
  }

  // ---- what a script can do

  #hostOf(key: Key, { turn }: Call): Host {
    const { path, data } = key;
    const changing = (op: string): void => void this.#hazards.push({ op, depth: this.#stack.indexOf(key) });
    return {
      path,
      data,
      changing,
      direct: (to, method, call) => this.call(to, method, call),
      page: (query) => this.#page(path, query),
      select: (selection) => {
        const needsAll = this.#writes || (selection.ask !== "best" && selection.ask !== "pages");
        const keys = this.#listed(selection.kind, ownerOf(path), needsAll).map((each) => ({
          path: each.path,
          ...each.listed!,
        }));
        return judgeSelection(keys, selection);
      },
      count: (kind, group) =>
        this.#listed(kind, ownerOf(path), true).filter(({ listed }) => groupOf(listed!.value) === group).length,
      holders: (kind, label) => this.#holders(path, kind, label),
      globalRows: () => {
        if (!this.#world.program.isUndivided) throw failure("MK_LIST_REFUSED");
        return this.globalRows();
      },
      work: (op, n, body) => this.#work(key, op, n, body, `${op} ${n} of ${path} in ${turn}`),
      learn(word) {
        changing("learn");
        const isNew = !data.words.includes(word);
        if (isNew) data.words.push(word);
        return isNew;
      },
      random: () => 0,
      rejection: (details) => ({ code: "REFUSED", details }),
    };
  }

  #endJob(key: Key, outcome: string): void {
    const text = `job of ${key.path} has ended`;
    if (outcome === "done") this.laterEffects.push([key.path, text]);
    else if (key.job !== "effect") this.effects.push(text);
    endJob(key, outcome);
  }

  #work(key: Key, op: Work, n: number, body: Script, text: string): void {
    const { tick } = this.#world;
    switch (op) {
      case "effect":
        return void this.effects.push(text);
      case "tell":
        return void this.told.push([key.path, text]);
      case "send":
        return void key.marks.push(text);
      case "timer":
        if (paths.includes(key.path)) key.timer = { tick: tick + 1 + (n % 3), body };
        return;
      case "alarm":
        key.alarmTick ??= alarmTickAfter(tick);
        return;
      case "stop":
        key.timer = undefined;
        key.alarmTick = undefined;
        return;
      case "job":
        key.job = (["event", "event", "sleep", "effect"] as const)[n % 4];
        return;
      case "release":
        this.released.push(...key.asked.splice(0));
        if (key.job === "event") this.#endJob(key, "done");
        return;
      case "cancel":
        if (key.job !== undefined) this.#endJob(key, "MK_CANCELLED");
        return;
      case "erase":
        return void this.erased.add(key.path);
      case "end":
        return;
    }
  }
}

export function endJob(key: Key, outcome: string): void {
  key.marks.push(`${key.job} ${outcome}`);
  key.job = undefined;
}
