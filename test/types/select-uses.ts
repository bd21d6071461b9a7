/** `select`: the uses that must compile and, marked, those that must not. Compiled by contract.test.ts, and never run. */
import { list, type List, type ListFilter, type ListSelection, select, Service } from "maceken";

export class Expense extends Service {
  static readonly lists = {
    byState: list(({ state, at, payee, note, cents }: Expense) => ({
      group: [state],
      order: at,
      text: [payee, note],
      row: { payee, cents },
    })),
    byTag: list(({ tags, payee, at, cents }: Expense) =>
      tags.map((tag) => ({ group: [tag], order: [payee, at], text: payee, row: cents })),
    ),
    unordered: list(({ cents }: Expense) => ({ row: { text: cents } })),
  };
  state: "new" | "paid" = "new";
  at = 0;
  payee = "";
  note: string | undefined;
  cents = 0;
  tags: string[] = [];
}

export function uses(filter: ListFilter<number, { cents: number }>, annotated: List<[], string, boolean>): unknown[] {
  const { byState, byTag, unordered } = Expense.lists;
  const found = select(byState("new"), filter);
  const sums: { by: string; count: number; sum: number }[] = found.sumBy((row) => row.payee);
  const amounts: ListSelection<number>[] = [
    select(byTag("a"), { from: ["ann"], below: ["bob", 5] }),
    select(byTag.anyOf([["a"]]), { from: ["ann"], below: ["bob", 5], where: (cents) => cents > 0 }),
  ];
  select(byState.anyOf([["new"], ["paid"]]), { from: 5, search: undefined }).page({ offset: 1, reverse: true });
  select(annotated(), { from: "a", where: (row) => row });
  select(unordered()).sum((row) => row.text);
  // @ts-expect-error only numbers are summed
  found.sum((row) => row.payee);
  // @ts-expect-error readers do not get the text
  found.best()[0]!.note;
  // @ts-expect-error the range belongs to the filter
  found.page({ below: 1 });
  // @ts-expect-error objects have no order
  found.sumBy((row) => row);
  // @ts-expect-error the order is a number
  select(byState("new"), { from: "1" });
  // @ts-expect-error the order begins with a string
  select(byTag.anyOf([["a"]]), { from: [1] });
  // @ts-expect-error `where` cannot wait
  select(byState("new"), { where: async () => true });
  // @ts-expect-error a list is no group
  select(byState);
  return [sums, amounts];
}
