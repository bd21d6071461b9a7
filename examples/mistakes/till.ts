/** A till that reports its takings to the office every night. */
import { app, ref, Service, type Messages, type Outcome } from "maceken";
import { always, call, world, type WorldDefinition, type WorldView } from "maceken/check";

export class Office extends Service {
  static readonly messages: Messages<Office> = { book: true };
  total = 0;
  book(amount: number) {
    this.total += amount;
  }
}

export class Till extends Service {
  static readonly messages: Messages<Till> = { sell: true };
  readonly office = ref<Office>("office/office");
  takings = 0;
  readonly reportDays: number[] = [];

  born() {
    this.restarted();
  }
  restarted() {
    this.turn.every(this.closeDay.bind(this), { cron: "0 2 * * *", name: "report" });
  }
  sell(amount: number) {
    this.takings += amount;
  }
  protected closeDay() {
    this.reportDays.push(Math.floor(this.turn.now() / 86_400_000));
    if (this.takings > 0) this.report();
  }
  protected report() {
    this.turn.when(this.office.book(this.takings), this.onBooked.bind(this), this.takings);
    this.takings = 0;
  }
  protected onBooked(outcome: Outcome<void>, amount: number) {
    if (!outcome.ok) this.takings += amount;
  }
}

export function tillWorld(Kind: new () => Till): WorldDefinition {
  const there = call<Till>("shop/till");
  const till = (view: WorldView) => view.service<Till>("shop/till")!;
  const money = (view: WorldView) => till(view).takings + view.service<Office>("office/office")!.total;
  return world({
    nodes: {
      shop: app({ version: 1 }).service("till", () => new Kind()),
      office: app({ version: 1 }).service("office", () => new Office()),
    },
    clients: { ann: [there.sell(10), there.sell(10)] },
    properties: [
      always("each sale is counted once", (view) => !view.isQuiet || money(view) === 20),
      always("one report a day", (view) => new Set(till(view).reportDays).size === till(view).reportDays.length),
    ],
  });
}

export default tillWorld(Till);
