/** A hall with one seat, which is held for 15 minutes and paid at a bank. A board shows what has happened to it. */
import { app, ref, Rejection, Service, watch, type Messages, type Timer } from "maceken";
import { always, call, leadsTo, world, type WorldDefinition, type WorldView } from "maceken/check";

export class Bank extends Service {
  static readonly messages: Messages<Bank> = { charge: true };
  readonly charged: string[] = [];
  charge(who: string) {
    if (this.turn.choose([false, true])) throw new Rejection("declined");
    this.charged.push(who);
  }
}

export class Hall extends Service {
  static readonly messages: Messages<Hall, Pick<Hall, "hold" | "pay" | "giveUp">> = {
    hold: { guard: (hall) => hall.state === "free" },
    pay: { guard: (hall) => hall.state === "held" },
    giveUp: { guard: (hall) => hall.state === "held" },
  };
  static readonly aspects = [
    watch(
      (hall: Hall) => hall.sales.length,
      (hall) => hall.show(),
    ),
  ];
  state: "free" | "held" | "paying" | "sold" = "free";
  holder = "";
  timer: Timer | undefined;
  readonly sales: string[] = [];
  board = "0 sold";

  hold(who: string) {
    this.state = "held";
    this.holder = who;
    this.timer = this.turn.schedule(this.free.bind(this), "15 min");
  }
  giveUp(who: string) {
    this.demandHolder(who);
    this.timer?.cancel();
    this.free();
  }
  async pay(who: string) {
    this.demandHolder(who);
    this.beginPayment();
    try {
      await this.charge(who);
    } catch {
      this.declined();
      throw new Rejection("not paid");
    }
    this.timer?.cancel();
    this.state = "sold";
    this.sales.push(who);
  }
  protected beginPayment() {
    this.state = "paying";
    this.timer?.cancel();
  }
  protected async charge(who: string) {
    await ref<Bank>("bank/bank").charge(who);
  }
  protected declined() {
    this.free();
  }
  protected free() {
    this.state = "free";
    this.holder = "";
  }
  show() {
    this.board = `${this.sales.length} sold`;
  }
  protected demandHolder(who: string) {
    if (who !== this.holder) throw new Rejection("not your seat");
  }
}

export function hallWorld(Kind: new () => Hall): WorldDefinition {
  const there = call<Hall>("hall/hall");
  const hall = (view: WorldView) => view.service<Hall>("hall/hall")!;
  const charged = (view: WorldView) => view.service<Bank>("bank/bank")!.charged;
  return world({
    nodes: {
      hall: app({ version: 1 }).service("hall", () => new Kind()),
      bank: app({ version: 1 }).service("bank", () => new Bank()),
    },
    clients: {
      ann: [there.hold("ann"), there.pay("ann")],
      "second-tab": [there.pay("ann")],
      bob: [there.hold("bob"), there.giveUp("bob")],
    },
    properties: [
      always("the seat is paid once", (view) => charged(view).length <= 1),
      always("the payer has the seat", (view) => charged(view).every((who) => who === hall(view).holder)),
      always("the board is right", (view) => hall(view).board === `${hall(view).sales.length} sold`),
      leadsTo(
        "a hold ends",
        (view) => hall(view).state === "held",
        (view) => hall(view).state !== "held",
      ),
    ],
  });
}

export default hallWorld(Hall);
