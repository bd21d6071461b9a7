/** The expenses of one tenant, in three orders. main.ts deploys edits of this text. */
import { app, direct, type Group, list, type Messages, Service } from "maceken";

const statusOf = (expense: Expense): string => expense.status;
const summaryOf = ({ id, amount, vendor }: Expense) => ({ id, amount, vendor });

export class Expense extends Service {
  static readonly messages: Messages<Expense> = { submit: { creates: true, from: "peers" } };
  static readonly lists = {
    byDay: list((each: Expense) => ({ group: [statusOf(each)], order: each.day, row: summaryOf(each) })),
    byAmount: list((each: Expense) => ({ group: [statusOf(each)], order: each.amount, row: summaryOf(each) })),
    byVendor: list((each: Expense) => ({ group: [statusOf(each)], order: each.vendor, row: summaryOf(each) })),
  };
  readonly id: string;
  status = "";
  day = 0;
  amount = 0;
  vendor = "";
  comment = "";
  approvals: { by: string; at: number }[] = [];
  // more members

  constructor(_org: string, id: string) {
    super();
    this.id = id;
  }

  submit(number: number): void {
    this.status = number % 2 === 0 ? "open" : "paid";
    this.day = number % 365;
    this.amount = number % 997;
    this.vendor = `vendor ${number % 300}`;
    this.comment = `item ${number} `.repeat(20);
    this.approvals = ["a", "b"].map((by, index) => ({ by, at: number + index }));
  }
}

export class Org extends Service {
  static readonly messages: Messages<Org> = {
    fill: { creates: true },
    name: { readOnly: true },
    table: { readOnly: true },
    page: { readOnly: true },
  };
  readonly id: string;

  constructor(id: string) {
    super();
    this.id = id;
  }

  fill(from: number, below: number): void {
    for (let number = from; number < below; number++) direct(Expense, this.id, `${number}`).submit(number);
  }

  name(): string {
    return this.id;
  }

  table(status: string): object[] {
    const groups = Object.values(Expense.lists).map((rows): Group<never, object> => rows(status));
    return groups.map((group) => ({ count: group.count(), ...group.page({ limit: 20 }) }));
  }

  page(name: keyof typeof Expense.lists, status: string, after: string): object {
    const group: Group<never, object> = Expense.lists[name](status);
    return group.page({ limit: 1_000, after });
  }
}

export default app({ version: 1, defaults: "0.7" }).keyed("orgs/:org", Org).keyed("orgs/:org/expenses/:id", Expense);
