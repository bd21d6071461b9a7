/** The app of the twins: services that give the interpreter the real `direct`, lists, timers and effects. */
import {
  app,
  type DurableEvent,
  direct,
  effect,
  list,
  type Outcome,
  ref,
  Rejection,
  select,
  Service,
  type Timer,
  volatile,
  watch,
} from "#maceken/index.js";
import { convert, Data, groupOf, orderOf, show } from "./data.ts";
import {
  type Call,
  type DirectMethod,
  type Host,
  interpret,
  linesOfError,
  type Result,
  type Row,
} from "./interpreter.ts";
import { alarmTickAfter, kindOf, moments, paths, tickMs, timerGapMs } from "./program.ts";
import type { Message, Program, Query, Script, Selection, Work } from "./program.ts";
import { groupsOf, summandOf, topics, valueIn } from "./selection-judge.ts";

/** What the services know of the present run, and report to it. No undo and no crash touches it. */
export interface Stage {
  readonly program: Program;
  readonly version: number;
  /** The message that the hub sends in its upgrade. */
  readonly afterUpgrade: [turn: string, message: Message] | undefined;
  /** Whether the guarantees let the running turn be repeated within one try. */
  readonly mayRepeat: boolean;
  /** Whether keys get new volatile fields before the node repeats their code. */
  readonly renewsVolatiles: boolean;
  /** Whether a volatile index stays right if the running turn adds a word to it. */
  readonly keepsWords: boolean;
  begins(turn: string): void;
  entersVolatile(): void;
  failsUpgrade(path: string): boolean;
  complain(rule: string): void;
}

export const outside = { stage: undefined as unknown as Stage };
export const startMs = Date.UTC(2030, 0, 1);

const effects = {
  report: effect(async (_, _lines: readonly string[]) => {}),
  paused: effect(async () => {}),
};
const messages = {
  make: { creates: true },
  call: true,
  read: { readOnly: true },
  later: true,
  ask: true,
  dump: { readOnly: true },
} as const;
const aspects = [
  watch(
    (member: Member) => member.data.value,
    (member) => member.mark(`changed to ${member.data.value}`),
  ),
];

export const paramsOf = (path: string): string[] => path.split("/").toSpliced(1, 1);
export const argumentsOf = (turn: string, { to, body, other = [] }: Message): [Call, Script] => [
  { turn, first: to, body },
  other,
];
export const linesOf = (outcome: Outcome<any>): readonly string[] =>
  outcome.ok ? outcome.value.lines : linesOfError(outcome.error);
let itemClass: typeof Item;
let taskClass: typeof Task;
const classOf = (kind: string): any => ({ orgs: Org, items: itemClass, tasks: taskClass })[kind];

/** The third list has only rows of the other two, unless they show half of a turn, or its selection is out of date. */
function globalRows(): string[] {
  const { even, odd, all } = Item.lists;
  return [
    ...new Set<string>(
      [even(), odd(), select(all(), { where: () => true })].flatMap((rows) => rows.page({ limit: 1_000 }).rows),
    ),
  ];
}

class Member extends Service<typeof effects> {
  readonly path: string;
  readonly data = new Data();
  #marks: string[] = [];
  restarts = 0;
  version = outside.stage.version;
  asked: { resolve(result: Result): void }[] = [];
  timer: Timer | undefined;
  alarm: { readonly tick: number; readonly timer: Timer; readonly periodMs: number } | undefined;
  job: { readonly promise: Promise<void>; readonly event: DurableEvent<void> | undefined } | undefined;

  constructor(path: string) {
    super();
    this.path = path;
  }

  convert(from: number): void {
    this.version = outside.stage.version;
    convert(this.data, from, this.version);
    if (this.data.isRestless) void this.turn.send(this.mark, `upgraded from ${from}`);
  }

  // ---- messages

  call(call: Call, _body?: Script): Result {
    if (call.nonce === undefined) outside.stage.begins(call.turn);
    // A key that this turn has made is gone when the turn is undone, with its volatile fields.
    if (this instanceof Task && this.bornAt !== this.turn.now()) outside.stage.entersVolatile();
    if (!(this instanceof Task) && this.version !== outside.stage.version)
      outside.stage.complain("a handler runs before its key is upgraded");
    return interpret(this.hostOf(call), call);
  }

  make(call: Call, _body?: Script): Result {
    return this.call(call);
  }

  read(call: Call, _body?: Script): Result {
    return this.call(call);
  }

  async later(call: Call, body: Script): Promise<Result> {
    const first = this.call(call);
    if (this.data.isGone) return first;
    try {
      await this.turn.sleep(this.msUntil(this.tick, moments.resume));
      const { lines, value } = this.call({ ...call, turn: `${call.turn} resumed`, body });
      return { lines: [...first.lines, ...lines], value };
    } finally {
      this.mark(`left ${call.turn}`);
    }
  }

  ask(call: Call, _body?: Script): unknown {
    const result = this.call(call);
    if (this.data.isGone) return result;
    const reply = this.turn.event<Result>();
    this.asked.push(reply);
    return reply;
  }

  dump() {
    return { lines: [`fields ${show(this.data)}`, `marks ${this.#marks.toSorted()}`], restarts: this.restarts };
  }

  // ---- later turns

  mark(text: string): void {
    this.#marks.push(text);
  }

  fire(body: Script): void {
    const turn = `timer of ${this.path} in tick ${this.tick}`;
    void this.turn.outside("report", [turn, ...this.call({ turn, first: this.path, body }).lines]);
  }

  ring(): void {
    this.mark(`alarm in tick ${this.tick}`);
    this.alarm?.timer.cancel();
    this.alarm = undefined;
  }

  async runJob(kind: string, event: DurableEvent<void> | undefined): Promise<void> {
    try {
      if (kind === "sleep") await this.turn.sleep("1 d");
      else if (kind === "effect") await this.turn.outside("paused");
      else await event;
      this.mark(`${kind} done`);
    } catch (error: any) {
      this.mark(`${kind} ${error.code}`);
    }
    if (kind !== "effect") void this.turn.outside("report", [`job of ${this.path} has ended`]);
  }

  // ---- what a script can do

  get tick(): number {
    return Math.floor((this.turn.now() - startMs) / tickMs);
  }

  msUntil(tick: number, momentMs: number): number {
    return startMs + tick * tickMs + momentMs - this.turn.now();
  }

  hostOf({ turn }: Call): Host {
    const { path, data } = this;
    const { stage } = outside;
    return {
      path,
      data,
      direct: callDirectly,
      page,
      select: runSelection,
      globalRows,
      count: (kind, group) => classOf(kind).lists.byValue(group).count(),
      holders: (kind, label) => classOf(kind).lists.unique(label).page({ limit: 1_000 }).rows,
      work: (op, n, body) => this.work(op, n, body, `${op} ${n} of ${path} in ${turn}`),
      learn: (word) => this.learn(word),
      random: () => (stage.mayRepeat ? this.turn.random() : Math.random()),
      rejection: (details) => new Rejection("refused", details as never),
      complain: (rule) => stage.complain(rule),
    };
  }

  learn(word: number): boolean {
    const isNew = !this.data.words.includes(word);
    if (isNew) this.data.words.push(word);
    return isNew;
  }

  work(op: Work, n: number, body: Script, text: string): void {
    switch (op) {
      case "effect":
        return void this.turn.outside("report", [text]);
      case "tell":
        return void ref<Hub>("shop/hub").tell(this.path, text);
      case "send":
        return void this.turn.send(this.mark, text);
      case "timer": {
        if (!paths.includes(this.path)) return;
        const momentMs = moments.timers + timerGapMs * paths.indexOf(this.path);
        this.timer?.cancel();
        this.timer = this.turn.schedule(this.fire, this.msUntil(this.tick + 1 + (n % 3), momentMs), body);
        return;
      }
      case "alarm": {
        const tick = this.alarm?.tick ?? alarmTickAfter(this.tick);
        // Another period counts from when the timer was first set, so it may differ only by a millisecond.
        const periodMs = this.alarm === undefined ? this.msUntil(tick, moments.alarms) : this.alarm.periodMs ^ 1;
        this.alarm = { tick, periodMs, timer: this.turn.every(this.ring, { name: "alarm", periodMs }) };
        return;
      }
      case "stop":
        this.timer?.cancel();
        this.alarm?.timer.cancel();
        this.alarm = undefined;
        return;
      case "job": {
        const kind = ["event", "event", "sleep", "effect"][n % 4]!;
        const event = kind === "event" ? this.turn.event<void>() : undefined;
        this.job = { event, promise: this.runJob(kind, event) };
        return;
      }
      case "release":
        for (const reply of this.asked.splice(0)) reply.resolve({ lines: ["released"], value: 0 });
        if (this.job?.event === undefined) return;
        this.job.event.resolve();
        this.job = undefined;
        return;
      case "cancel":
        if (this.job !== undefined) this.turn.cancel(this.job.promise);
        this.job = undefined;
        return;
      case "end":
        return this.turn.end({ keepKeysBelow: true });
      case "erase":
        return this.turn.erase();
    }
  }
}

function callDirectly(to: string, method: DirectMethod, call: Call): Result {
  return (direct as any)(classOf(kindOf(to)), ...paramsOf(to))[method](call);
}

function page({ kind, groups, ...bounds }: Query): Row[] {
  const { byValue } = classOf(kind).lists;
  return (groups.length === 1 ? byValue(groups[0]) : byValue.anyOf(groups.map((group) => [group]))).page(bounds).rows;
}

function runSelection(selection: Selection): unknown {
  const { kind, groups, from, below, hidden, search, anyTerm, limit, offset, reverse } = selection;
  const { searchable } = classOf(kind).lists;
  const rows = groups.length === 1 ? searchable(groups[0]) : searchable.anyOf(groups.map((group) => [group]));
  const where = hidden === undefined ? undefined : ({ value }: Row) => value % 4 !== hidden;
  const found = select<number, Row>(rows, { from, below, where, search, anyTerm });
  const summand = ({ value }: Row): number => summandOf(value);
  switch (selection.ask) {
    case "count":
      return found.count();
    case "sum":
      return found.sum(summand);
    case "sumBy":
      // Unlike `summand`, these callbacks call nothing that is imported, so the index keeps their results.
      return found.sumBy(
        ({ value }) => value > 5,
        ({ value }) => [value / 10, 2 ** 60, -(2 ** 60)][value % 3]!,
      );
    case "best":
      return found.best(limit).map(({ path }) => path);
    case "pages": {
      const first = found.page({ limit, offset, reverse });
      const pages = first.next === undefined ? [first] : [first, found.page({ limit, reverse, after: first.next })];
      return pages.map((each) => each.rows.map(({ path }) => path));
    }
  }
}

class Org extends Member {
  static readonly persistentName = "TwinOrg";
  static readonly messages = messages;
  static readonly aspects = aspects;

  upgraded(from: number): void {
    this.convert(from);
  }
}

class Item extends Member {
  static readonly persistentName: string = "TwinItem";
  static readonly messages = messages;
  static readonly aspects = aspects;
  static lists: any;

  constructor(org: string, id: string) {
    super(`${org}/items/${id}`);
  }
  upgraded(from: number): void {
    this.convert(from);
    if (outside.stage.failsUpgrade(this.path)) throw new Error("a bug in the upgrade");
  }
}

/** A class with `restarted()` takes other paths through the node, so only the programs that use the hook have it. */
class RestlessItem extends Item {
  static override readonly persistentName = "TwinRestlessItem";

  restarted(): void {
    if (this.data.isRestless) this.restarts++;
  }
}

/** A task needs its owner, and has a volatile index. An upgrade changes only its unique list. */
class Task extends Member {
  static readonly persistentName: string = "TwinTask";
  static readonly messages = messages;
  static readonly aspects = aspects;
  static lists: any;
  readonly bornAt = this.turn.now();
  index: Set<number> | undefined = volatile(() => new Set(this.data.words));

  constructor(org: string, id: string) {
    super(`${org}/tasks/${id}`);
  }
  born(): void {
    this.data.label = outside.stage.program.bornLabel ?? "";
  }
  /** Changes of the index are never undone, so a sound program drops it where a failure can follow. */
  override learn(word: number): boolean {
    if (!outside.stage.keepsWords) {
      this.index = undefined;
      return super.learn(word);
    }
    this.index ??= new Set(this.data.words);
    if (this.index.has(word)) return false;
    this.index.add(word);
    this.data.words.push(word);
    return true;
  }
}

/** Its `restarted()` adds to a volatile field, and stores something only if the task is restless. */
class RestlessTask extends Task {
  static override readonly persistentName = "TwinRestlessTask";
  starts = volatile(() => 0);
  hasStoredAtStart = volatile(() => false);

  override born(): void {
    super.born();
    this.starts++;
  }
  restarted(): void {
    this.starts++;
    if (!this.data.isRestless) return;
    this.hasStoredAtStart = true;
    this.restarts++;
  }
  override call(call: Call, _body?: Script): Result {
    const mayHaveRepeated = this.hasStoredAtStart && !outside.stage.renewsVolatiles;
    if (this.starts === 0) outside.stage.complain("a handler finds new volatile fields without `restarted()`");
    if (this.starts > 1 && !mayHaveRepeated)
      outside.stage.complain("`restarted()` runs twice on the same volatile fields");
    return super.call(call);
  }
}

/** Its `restarted()` enters a group of a unique list. */
class Agent extends Service {
  static readonly messages = { sit: { creates: true }, read: { readOnly: true }, desks: { readOnly: true } } as const;
  static readonly lists = { byDesk: list(({ desk, id }: Agent) => ({ group: [desk], row: id }), { unique: true }) };
  readonly id: string;
  home: number | undefined;
  desk = 0;

  constructor(_org: string, id: string) {
    super();
    this.id = id;
  }
  restarted(): void {
    if (this.desk !== this.home) this.desk = this.home!;
  }
  sit(desk: number): void {
    this.home ??= desk;
    this.desk = desk;
  }
  read(others: string[]): void {
    for (const id of others) direct(Agent, "office", id).read([]);
  }
  desks(): (readonly string[])[] {
    return [0, 1, 2].map((desk) => Agent.lists.byDesk(desk).page().rows);
  }
}

class Hub extends Service<typeof effects> {
  static readonly persistentName = "TwinHub";
  static readonly messages = { send: true, tell: true, rows: { readOnly: true }, dump: { readOnly: true } } as const;
  told = new Map<string, string[]>();

  upgraded(): void {
    this.send(...outside.stage.afterUpgrade!);
  }
  send(turn: string, message: Message): void {
    const key = (ref as any)(classOf(kindOf(message.to)), ...paramsOf(message.to));
    this.turn.when(key[message.via](...argumentsOf(turn, message)), this.report, turn);
  }
  report(outcome: Outcome<unknown>, turn: string): void {
    void this.turn.outside("report", [`answer to ${turn}`, ...linesOf(outcome)]);
  }
  tell(from: string, text: string): void {
    this.told.set(from, [...(this.told.get(from) ?? []), text]);
  }
  rows() {
    return { lines: globalRows() };
  }
  dump() {
    return { lines: Array.from(this.told.values(), String).sort() };
  }
}

const tooLong = "x".repeat(5_000);
const byLabel = ({ path, data }: Member) => (data.label === "" ? undefined : { group: [data.label], row: path });
const byAlias = ({ path, data }: Member) => (data.alias === "" ? undefined : { group: [data.alias], row: path });

function listsOf(version: number, isGlobal: boolean) {
  return {
    unique: list(version % 2 === 1 ? byLabel : byAlias, { unique: true, ...(isGlobal && { global: true }) }),
    byValue: list(({ path, data: { value } }: Member) => ({
      group: [groupOf(value)],
      order: orderOf(value),
      row: { path, value },
    })),
    searchable: list(({ path, data: { value, topic } }: Member) =>
      groupsOf({ value, topic }).map((group) => ({
        group: [group],
        order: value % 5,
        text: topics[topic]!.text,
        row: { path, value: valueIn(group, { value, topic }) },
      })),
    ),
    overflowing: list(({ data }: Member) => (data.overflows ? { row: tooLong } : undefined)),
  };
}

function globalList(...groups: number[]) {
  const rowOf = ({ path, data: { value } }: Member) =>
    groups.includes(groupOf(value)) ? { row: `${path}=${value}` } : undefined;
  return list(rowOf, { global: true });
}

/** The classes get the lists of this version, so all processes must change their version together. */
export function shopOf(version: number, program: Program, sleep: boolean) {
  const { isUndivided } = program;
  itemClass = JSON.stringify(program).includes("restless") ? RestlessItem : Item;
  taskClass = itemClass === Item ? Task : RestlessTask;
  Item.lists = {
    ...listsOf(version, isUndivided === true),
    even: globalList(0),
    odd: globalList(1),
    all: globalList(0, 1),
  };
  Task.lists = listsOf(version, false);
  return app({ version, failure: "answer", ...(isUndivided && { parts: false }) })
    .service("hub", () => new Hub())
    .keyed("orgs/:org", Org, { sleep })
    .keyed("orgs/:org/items/:id", itemClass, { sleep, needsOwner: false })
    .keyed("orgs/:org/tasks/:id", taskClass, { sleep, needsOwner: true })
    .keyed("orgs/:org/agents/:id", Agent, { sleep, needsOwner: false })
    .outside(effects);
}
