/** The app of `npm run bench -- lists`: organisations with tickets, whose class has one list. */
import { app, list, type Messages, ref, Service } from "maceken";

export type Status = "open" | "closed";
export const pageRows = 25;

export class Ticket extends Service {
  static readonly messages: Messages<Ticket> = { create: { creates: true }, toggle: true };
  static readonly lists = {
    byStatus: list((t: Ticket) => ({ group: [t.status], order: t.openedAt, row: { id: t.id, title: t.title } })),
  };
  readonly org: string;
  readonly id: string;
  status: Status = "open";
  title = "";
  openedAt = 0;

  constructor(org: string, id: string) {
    super();
    this.org = org;
    this.id = id;
  }

  create(title: string, openedAt: number): void {
    this.title = title;
    this.openedAt = openedAt;
  }

  toggle(): void {
    this.status = this.status === "open" ? "closed" : "open";
  }
}

export class Org extends Service {
  static readonly messages: Messages<Org> = {
    fill: { creates: true },
    rows: { readOnly: true },
    page: { readOnly: true },
    leave: true,
  };
  readonly name: string;

  constructor(name: string) {
    super();
    this.name = name;
  }

  async fill(from: number, below: number): Promise<void> {
    const create = (n: number) => ref(Ticket, this.name, `${n}`).create(titleOf(n), n);
    for (let n = from; n < below - 1; n++) void create(n);
    await create(below - 1);
  }

  rows(below: number): readonly object[] {
    return Ticket.lists.byStatus("open").page({ reverse: true, below, limit: pageRows }).rows;
  }

  page(below: number): { readonly rows: readonly object[]; readonly total: number } {
    return { rows: this.rows(below), total: Ticket.lists.byStatus("open").count() };
  }

  leave(): void {
    this.turn.erase();
  }
}

export function titleOf(n: number): string {
  return `The printer on floor ${n} is out of paper`;
}

export function deskApp(sleep: boolean) {
  return app({ version: 1 }).keyed("orgs/:org", Org).keyed("orgs/:org/tickets/:id", Ticket, { sleep });
}
