/** The workload for erasures and rebuilds: organisations with many tickets, each with a timer and rows in two lists. */
import { type App, app, type Group, list, type Messages, ref, Service } from "maceken";
import type { NodeState } from "#maceken/turn/state/node-state.js";

/** The name of the organisation that is erased. Its titles contain it too, so that one search finds whatever is left of it. */
export const erasedOrg = "doomed";

export interface KeysState {
  readonly kind: "keys";
  readonly keys: number;
  readonly timers: number;
  readonly isErasing: boolean;
  readonly isRebuilding: boolean;
  /** How many texts in the whole state contain the name of the erased organisation. The search is slow, so a busy node skips it. */
  readonly traces: number | undefined;
}

/** Stands for the code of a helper function: a process with another edition computes other rows, and so rebuilds the lists. */
let edition = 0;

export function titleOf(org: string, number: number): string {
  return `ticket ${number} of ${org}`;
}

export class Org extends Service {
  static readonly messages: Messages<Org> = { fill: { from: "http" }, leave: { from: "http" }, read: { from: "http" } };
  readonly name: string;

  constructor(name: string) {
    super();
    this.name = name;
  }

  fill(count: number): void {
    for (let number = 0; number < count; number++) void ref(Ticket, this.name, `${number}`).create(this.name, number);
  }

  leave(): void {
    this.turn.erase();
  }

  read(): string[] {
    return rowsOf(Ticket.lists.own());
  }
}

export class Reports extends Service {
  static readonly messages: Messages<Reports> = { read: { from: "http" } };

  read(): string[] {
    return rowsOf(Ticket.lists.all());
  }
}

function rowsOf(group: Group<number, string>): string[] {
  let page = group.page({ limit: 1_000 });
  const rows = [...page.rows];
  while (page.next !== undefined) {
    page = group.page({ limit: 1_000, after: page.next });
    rows.push(...page.rows);
  }
  return rows;
}

function entryOf({ number, title }: Ticket): { order: number; row: string } {
  return { order: number, row: `${title}, edition ${edition}` };
}

export class Ticket extends Service {
  static readonly messages: Messages<Ticket> = { create: { creates: true } };
  static readonly lists = { own: list(entryOf), all: list(entryOf, { global: true }) };
  number = 0;
  title = "";

  constructor(_org: string, _id: string) {
    super();
  }

  create(org: string, number: number): void {
    this.number = number;
    this.title = titleOf(org, number);
    this.turn.schedule(this.remind, "1 d", this.title);
  }

  private remind(_title: string): void {}
}

export function keysApp(editionOfProcess: number): App {
  edition = editionOfProcess;
  return app({ version: 1 })
    .service("reports", () => new Reports())
    .keyed("orgs/:org", Org)
    .keyed("orgs/:org/tickets/:id", Ticket) as unknown as App;
}

/** Which work has begun and is not finished. A rebuild counts once it has done a batch. */
export function halfDoneIn({ erasing, lists }: NodeState): { erasure: boolean; rebuild: boolean } {
  const rebuilds = [...(lists?.values() ?? [])].map(({ rebuild }) => rebuild);
  return {
    erasure: erasing !== undefined,
    rebuild: rebuilds.some((each) => each !== undefined) && rebuilds.some((each) => each?.after !== ""),
  };
}

export function stateOfKeys(state: NodeState): KeysState {
  return {
    kind: "keys",
    keys: state.keyed!.size,
    timers: state.timers.size,
    isErasing: state.erasing !== undefined,
    isRebuilding: [...state.lists!.values()].some(({ rebuild }) => rebuild !== undefined),
    traces: state.local.size === 0 ? countTexts(state, erasedOrg) : undefined,
  };
}

function countTexts(root: object, part: string): number {
  const objects = new Set([root]);
  let count = 0;
  for (const object of objects) {
    const entries = object instanceof Map || object instanceof Set ? [...object] : [];
    for (const value of [...entries, ...Object.values(object)]) {
      if (typeof value === "string" && value.includes(part)) count++;
      else if (typeof value === "object" && value !== null) objects.add(value);
    }
  }
  return count;
}
