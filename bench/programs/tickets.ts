/** The app of `npm run bench -- export`: organisations with tickets, whose rows have about 250 characters. */
import { app, type Messages, ref, Service } from "maceken";

export class Org extends Service {
  static readonly messages: Messages<Org> = { fill: { creates: true } };
  readonly org: string;
  plan = "free";
  tickets = 0;

  constructor(org: string) {
    super();
    this.org = org;
  }

  async fill(plan: string, count: number): Promise<void> {
    this.plan = plan;
    const numbers = Array.from({ length: count - this.tickets }, (_, index) => this.tickets + index);
    await Promise.all(numbers.map((number) => ref(Ticket, this.org, String(number)).open(number)));
    this.tickets = count;
  }
}

export class Ticket extends Service {
  static readonly messages: Messages<Ticket> = { open: { creates: true } };
  readonly org: string;
  readonly id: string;
  title = "";
  minutes = 0;
  openedAt = new Date(0);
  tags = new Set<string>();
  contact = { name: "", mail: "" };

  constructor(org: string, id: string) {
    super();
    this.org = org;
    this.id = id;
  }

  open(number: number): void {
    this.title = `The printer in room ${number} of ${this.org} prints, but only "test" pages`;
    this.minutes = number % 60;
    this.openedAt = new Date(this.turn.now());
    this.tags = new Set(["printer", `floor ${number % 7}`]);
    this.contact = { name: `Customer ${number}`, mail: `customer${number}@example.org` };
  }
}

export default app({ version: 1 }).keyed("orgs/:org", Org).keyed("orgs/:org/tickets/:id", Ticket);
