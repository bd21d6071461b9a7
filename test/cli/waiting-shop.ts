/** For the tests of actions on many runs: jobs, failures and schedules, in keys and in a named service. */
import { app, type Messages, ref, Service } from "maceken";

export class Org extends Service {
  static readonly messages: Messages<Org> = { open: true, read: { readOnly: true } };
  readonly cancelled: string[] = [];
  readonly approval = this.turn.event<void>();

  constructor(_org: string) {
    super();
  }
  open() {
    void this.approve();
    void this.ship();
    this.turn.every(this.bill, { periodMs: "30 d", name: "monthly" });
    this.turn.every(this.digest, "7 d");
  }
  read() {
    return this.cancelled;
  }
  private async approve() {
    try {
      await this.turn.within("20 d", this.approval);
      await this.turn.sleep("10 d");
    } catch {
      this.cancelled.push("approve");
    }
  }
  /** It survives each cancellation, so a second one would show. */
  private async ship() {
    for (;;)
      try {
        await this.turn.sleep("40 d");
      } catch {
        this.cancelled.push("ship");
      }
  }
  private bill() {}
  private digest() {}
}

export class Ticket extends Service {
  static readonly messages: Messages<Ticket> = { open: true, fail: true };

  constructor(_org: string, _id: string) {
    super();
  }
  async open() {
    await this.turn.sleep("5 d");
  }
  fail() {
    void this.expire();
    void this.parse();
  }
  private async expire() {
    await this.turn.within(1, this.turn.event());
  }
  private async parse() {
    await this.turn.sleep(1);
    throw new TypeError("not a number");
  }
}

export class Desk extends Service {
  static readonly messages: Messages<Desk> = { fill: true };

  born() {
    void this.watch();
    this.turn.every(this.bill, { periodMs: "30 d", name: "monthly" });
  }
  async fill(orgs: string[]) {
    await Promise.all(orgs.map((org) => ref(Org, org).open()));
    for (const org of orgs) void ref(Ticket, org, "1").open();
  }
  private async watch() {
    await this.turn.sleep("9 d");
  }
  private bill() {}
}

export default app({ version: 1, failure: "answer" })
  .service("desk", () => new Desk())
  .keyed("orgs/:org", Org)
  .keyed("orgs/:org/tickets/:id", Ticket);
