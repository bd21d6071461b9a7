// A help desk for many customers. Each customer is an organisation, and its tickets are keys below it.
import { app, direct, list, type Messages, select, Service, type Timer } from "maceken";
import { z } from "zod";
import { toCsv } from "./csv.ts";
import { effects } from "./effects.ts";
import { userOf } from "./login.ts";

const Status = z.enum(["open", "late", "closed"]);
const Priority = z.enum(["normal", "urgent"]);
const Text = z.string("Enter 1 to 200 characters.").trim().min(1).max(200);
const Email = z.email("Enter a whole email address, such as help@example.com.").max(254);
const Cursor = z.string().optional();
const Filter = z.object({
  search: z.string().optional(),
  priority: Priority.optional(),
  minMinutes: z.number().optional(),
});
type Filter = z.infer<typeof Filter>;
type Status = z.infer<typeof Status>;
type Priority = z.infer<typeof Priority>;

/** How long a ticket may stay open. The time of an urgent ticket is short, so that you can watch it escalate. */
const timeToClose = { normal: "4 h", urgent: "10 s" } as const;

export class Org extends Service<typeof effects> {
  static readonly messages: Messages<Org> = {
    // Only this message makes an organisation, so a late request cannot bring a deleted one back.
    signUp: { creates: true, args: [Text, Email], guard: (org) => org.name === "" },
    open: { args: [Text, Priority], guard: (org) => !org.isLeaving },
    overview: { readOnly: true, args: [Status, Cursor, Filter.optional()] },
    csv: { readOnly: true, args: [Cursor] },
    escalate: { from: "peers" },
    leave: { guard: (org) => !org.isLeaving, failure: "answer" }, // a failed export is the customer's to retry
  };
  static readonly lists = { all: list((org: Org) => ({ order: org.name, row: { id: org.id, name: org.name } })) };
  readonly id: string;
  name = "";
  email = "";
  lastTicket = 0;
  isLeaving = false;

  constructor(id: string) {
    super();
    this.id = id;
  }

  signUp(name: string, email: string): void {
    this.name = name;
    this.email = email;
  }

  /** Returns the ID of the new ticket. */
  open(title: string, priority: Priority): string {
    this.lastTicket++;
    // `direct` runs the ticket's message in this turn, so the counter and the ticket are stored together or not at all.
    return direct(Ticket, this.id, `${this.lastTicket}`).create(title, priority);
  }

  /** Everything that the page shows, in one answer, so that the rows, the counts and the sums agree. */
  overview(status: Status, after?: string, { search, priority, minMinutes = 0 }: Filter = {}) {
    // The list has only the tickets of this organisation.
    const matching = (group: Status) =>
      select(Ticket.lists.byStatus(group), {
        search,
        where: (row) => (priority === undefined || row.priority === priority) && row.minutes >= minMinutes,
      });
    const { rows, next } = matching(status).page({ reverse: true, limit: 10, after });
    return {
      name: this.name,
      counts: { open: matching("open").count(), late: matching("late").count(), closed: matching("closed").count() },
      minutes: matching(status).sumBy(
        (row) => row.priority,
        (row) => row.minutes,
      ),
      rows: this.ticketsOf(rows.map(({ id }) => id)),
      next,
    };
  }

  /** One piece of the export. The caller asks for the next piece with `next`, until there is none. */
  csv(after?: string) {
    const { rows, next } = Ticket.lists.all().page({ limit: 1000, after });
    return { text: toCsv(this.ticketsOf(rows), { hasHeader: after === undefined }), next };
  }

  escalate(id: string, title: string): void {
    this.turn.outside("mail", this.email, `Ticket ${id} is late`, title);
  }

  /** Stores a last export, and then deletes the customer. After a crash, the loop continues where it was. */
  async leave(): Promise<void> {
    const folder = `${this.id}-${this.turn.now()}`;
    let files = 0;
    this.isLeaving = true;
    try {
      for await (const rows of Ticket.lists.all().pages({ limit: 1000 })) {
        files++;
        await this.turn.outside("store", folder, `${files}.csv`, toCsv(this.ticketsOf(rows), { hasHeader: true }));
      }
    } finally {
      this.isLeaving = false; // if the export fails, the customer stays and can try again
    }
    this.turn.outside("mail", this.email, "Your help desk is deleted", `Your last export is ${folder}.`);
    this.turn.erase(); // the organisation, its tickets and their timers
  }

  /** A join: the lists give the IDs, and the tickets supply the rest. It wakes no ticket, and a live page follows each of them. */
  private ticketsOf(ids: readonly string[]): TicketRow[] {
    return ids.map((id) => direct(Ticket, this.id, id).summary());
  }
}

export class Ticket extends Service {
  static readonly messages: Messages<Ticket> = {
    create: { creates: true, from: "peers" },
    summary: { readOnly: true, from: "peers" },
    work: { args: [z.int().min(-1440).max(1440)] },
    close: true,
    reopen: true,
  };
  // The node stores the rows in the same turn as the ticket, so no code has to update them.
  static readonly lists = {
    all: list((ticket: Ticket) => ({ order: Number(ticket.id), row: ticket.id })),
    byStatus: list((ticket: Ticket) => ({
      group: [ticket.status],
      order: Number(ticket.id),
      text: [ticket.id, ticket.title], // for the search box
      row: { id: ticket.id, priority: ticket.priority, minutes: ticket.minutes }, // for the filters and sums
    })),
  };
  readonly org: string;
  readonly id: string;
  title = "";
  priority: Priority = "normal";
  status: Status = "open";
  openedAt = 0;
  minutes = 0;
  deadline: Timer | undefined;

  constructor(org: string, id: string) {
    super();
    this.org = org;
    this.id = id;
  }

  create(title: string, priority: Priority): string {
    this.title = title;
    this.priority = priority;
    this.openedAt = this.turn.now();
    this.deadline = this.turn.schedule(this.escalateIfOpen, timeToClose[priority]);
    return this.id;
  }

  summary(): TicketRow {
    const { id, title, priority, status, openedAt, minutes } = this;
    return { id, title, priority, status, openedAt, minutes };
  }

  /** A negative number takes time back. */
  work(minutes: number): void {
    this.minutes = Math.max(0, this.minutes + minutes);
  }

  close(): void {
    this.status = "closed";
    this.deadline?.cancel();
  }

  /** The time to close the ticket begins again. */
  reopen(): void {
    if (this.status !== "closed") return;
    this.status = "open";
    this.deadline = this.turn.schedule(this.escalateIfOpen, timeToClose[this.priority]);
  }

  private escalateIfOpen(): void {
    if (this.status !== "open") return;
    this.status = "late";
    direct(Org, this.org).escalate(this.id, this.title);
  }
}

export type TicketRow = Pick<Ticket, "id" | "title" | "priority" | "status" | "openedAt" | "minutes">;

export default app({ version: 1 })
  .keyed("orgs/:org", Org)
  .keyed("orgs/:org/tickets/:id", Ticket)
  .outside(effects)
  .http({
    authenticate(request, { key }) {
      const user = userOf(request);
      // `key` is the first parameter of the path, so this one check protects the organisation and its tickets.
      return user?.org === key ? user : undefined;
    },
  });
