/** An app whose keys run the functions that a test gives them, so that each test shows its whole program. */
import {
  app,
  type AppOptions,
  direct,
  effect,
  list,
  type Messages,
  type Outcome,
  Service,
  watch,
} from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { z } from "zod";

export const effects = { mail: effect(async (_, _text: string) => {}) };

type Code = (box: Box) => unknown;
const codes: Code[] = [];
export const numberOf = (code: Code): number => codes.push(code) - 1;

/** What the next hooks and reactions do. `startBoxes` empties it. */
export const hooks: Partial<Record<"made" | "born" | "restarted" | "reaction" | "guard" | "row" | "selector", Code>> =
  {};

export class Box extends Service<typeof effects> {
  static readonly messages: Messages<Box, Omit<Box, "background" | "unlisted" | "runOutcome">> = {
    make: { creates: true },
    run: true,
    read: { readOnly: true },
    later: true,
    echo: true,
    add: { args: [z.number()], from: "peers" },
    fromHttp: { from: "http" },
    whenOpen: { guard: (box) => (hooks.guard?.(box) ?? true) && box.isOpen, otherwise: "drop" },
    deferred: { guard: (box) => box.isOpen, otherwise: "defer" },
    alone: true,
  };
  static readonly exclusive = ["alone"];
  static readonly aspects = [
    watch(
      (box: Box) => hooks.selector?.(box) ?? box.watched,
      (box) => void hooks.reaction?.(box),
    ),
  ];
  readonly org: string;
  readonly id: string;
  count = 0;
  watched = 0;
  isOpen = false;
  name: string | undefined = undefined;
  seen: unknown[] = [];

  constructor(org: string, id = "") {
    super();
    this.org = org;
    this.id = id;
    hooks.made?.(this);
  }
  born() {
    hooks.born?.(this);
  }
  /** `turn` is protected. */
  get now() {
    return this.turn;
  }
  make(code?: number): any {
    return codes[code!]?.(this);
  }
  run(code: number): any {
    return codes[code]!(this);
  }
  read(code: number): any {
    return codes[code]!(this);
  }
  runOutcome({ value }: Outcome<number>) {
    this.run(value!);
  }
  async later(before: number, after: number) {
    codes[before]!(this);
    await this.turn.sleep(10);
    return codes[after]!(this);
  }
  async background(code: Code) {
    await null;
    code(this);
  }
  echo(value: unknown) {
    this.seen.push(value);
    return this.seen;
  }
  add(amount: number) {
    this.count += amount;
  }
  fromHttp() {}
  whenOpen() {}
  deferred() {
    this.seen.push("deferred");
  }
  alone() {}
  unlisted() {}
}

function restarted(this: Box) {
  hooks.restarted!(this);
}
// A key with `restarted()` is never visited, so boxes have it only while a test needs it.
Object.defineProperty(Box.prototype, "restarted", { get: () => hooks.restarted && restarted });

export class Org extends Box {
  constructor(org: string) {
    super(org);
  }
}

export class Item extends Box {
  static readonly lists = {
    byCount: list((item: Item) => (hooks.row?.(item), { order: item.count, row: item.id })),
    everywhere: list((item: Item) => ({ row: item.count }), { global: true }),
    byName: list((item: Item) => (item.name === undefined ? undefined : { group: [item.name], row: item.id }), {
      unique: true,
    }),
  };
  constructor(org: string, id: string) {
    super(org, id);
  }
}

export class Desk extends Service {
  static readonly messages: Messages<Desk> = { run: true, read: { readOnly: true } };
  run(code: number): any {
    return codes[code]!(undefined as never);
  }
  read(code: number): any {
    return this.run(code);
  }
}

export const boxes = (options: Partial<AppOptions> = {}, sleep = true) =>
  app({ version: 1, ...options })
    .keyed("orgs/:org", Org, { sleep })
    .keyed("orgs/:org/items/:id", Item, { sleep, needsOwner: true })
    .service("desk", () => new Desk())
    .outside(effects);

type Scripted = Record<"make" | "run" | "read" | "later", (...codes: any[]) => any>;

/** Lets a test pass functions in place of their numbers. */
function scripted(target: () => Scripted) {
  return {
    make: (code?: Code): any => target().make(code && numberOf(code)),
    run: (code: Code): any => target().run(numberOf(code)),
    read: (code: Code): any => target().read(numberOf(code)),
    later: (before: Code, after: Code): any => target().later(numberOf(before), numberOf(after)),
  };
}

/** Direct calls, for use inside a turn. */
export const item = (id: string, org = "a") => scripted(() => direct(Item, org, id) as unknown as Scripted);
export const owner = (org = "a") => scripted(() => direct(Org, org) as unknown as Scripted);

export interface BoxOptions extends Partial<Omit<AppOptions, "parts">> {
  readonly sleep?: boolean;
  readonly isUndivided?: boolean;
  readonly parts?: number;
}

/** Starts with the owner `a` and its items 1, 2 and 3. Unless `sleep` is false, all keys sleep between two requests. */
export async function startBoxes({ sleep = true, isUndivided, parts = 1, ...options }: BoxOptions = {}) {
  for (const name of Object.keys(hooks)) delete hooks[name as keyof typeof hooks];
  const mails: string[] = [];
  const mail = (text: string) => void mails.push(text);
  const made = boxes({ ...options, ...(isUndivided && { parts: false }) }, sleep);
  const system = await startSystem({ n: made }, { parts: { n: parts }, effects: { n: { mail } } });
  const orgs = (org = "a") => scripted(() => system.client("n/orgs")(org));
  const items = (id: string, org = "a") => scripted(() => system.client("n/items")(org, id));
  await orgs().make(() => {
    for (const id of ["1", "2", "3"]) item(id).make();
  });
  const counts = (): Promise<number[]> =>
    orgs().read((org) => [org.count, ...["1", "2", "3"].map((id) => item(id).read((box) => box.count))]);
  const desk = scripted(() => system.client("n/desk") as unknown as Scripted);
  return { system, mails, org: orgs(), orgs, items, desk, counts, [Symbol.asyncDispose]: () => system.stop() };
}

/** Inside a turn: the code of the error that the function throws; "ok" if it throws none. */
export function codeOf(run: () => unknown): string {
  try {
    run();
    return "ok";
  } catch (error: any) {
    return error.code;
  }
}
