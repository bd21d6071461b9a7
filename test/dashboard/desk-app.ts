/** For the tests of the dashboard's tables: organisations with tickets and a list. The owners' kind has been renamed. */
import { app, list, type Messages, Service } from "maceken";

export class Team extends Service {
  static readonly messages: Messages<Team> = { open: true, leave: true };
  readonly org: string;
  plan = "free";
  constructor(org: string) {
    super();
    this.org = org;
  }
  open(plan: string) {
    this.plan = plan;
  }
  leave() {
    this.turn.erase();
  }
}

export class Ticket extends Service {
  static readonly messages: Messages<Ticket> = { put: true, remind: true };
  static readonly lists = {
    byStatus: list((ticket: Ticket) => ({
      group: [ticket.status],
      order: ticket.minutes,
      text: ticket.title,
      row: { title: ticket.title },
    })),
  };
  title = "";
  status = "open";
  minutes = 0;
  openedAt = new Date(0);
  tags = new Set(["new"]);
  notes: string[] = [];
  constructor(_org: string, _id: string) {
    super();
  }
  put(title: string, minutes: number) {
    this.title = title;
    this.minutes = minutes;
    this.status = minutes % 2 === 0 ? "open" : "closed";
  }
  async remind() {
    this.turn.schedule(this.put, 3_600_000, "reminded", 1);
    void this.snooze();
  }
  private async snooze() {
    await this.turn.sleep("2 h");
  }
}

export const deskApp = app({ version: 1 })
  .keyed("orgs/:org", Team, { was: "teams/:org" })
  .keyed("orgs/:org/tickets/:id", Ticket);

export class Note extends Service {
  static readonly messages: Messages<Note> = { put: true };
  readonly id: string;
  text = "";
  constructor(id: string) {
    super();
    this.id = id;
  }
  put(text: string) {
    this.text = text;
  }
}
