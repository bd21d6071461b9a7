/** The empty and the realistic workflow in MaceKen. The arguments are the data directory, and the settings as JSON. */
import { app, effect, list, type Messages, Service, startNode } from "maceken";
import { obey } from "../lib/obey.ts";
import type { Basket, Line, Parcel, Payment, Receipt, Status } from "../programs/steps.ts";
import { countSteps, emptySteps, orderSteps, statuses, totalCents } from "../programs/steps.ts";

export interface WorkflowSettings {
  readonly workflow: "empty" | "realistic";
  readonly hasHistory: boolean;
  readonly awakeMemory?: "16MB" | "1GB";
}

const wide = { concurrency: 100 };
const emptyEffects = {
  first: effect((_context, trail: string) => emptySteps.first(trail), wide),
  second: effect((_context, trail: string) => emptySteps.second(trail), wide),
  third: effect((_context, trail: string) => emptySteps.third(trail), wide),
};

class EmptyOrder extends Service<typeof emptyEffects> {
  static readonly messages: Messages<EmptyOrder> = { run: true };
  readonly id: string;
  /** The order stays when it has finished, because the other systems keep their finished workflows too. */
  result: string | undefined;

  constructor(id: string) {
    super();
    this.id = id;
  }

  async run(): Promise<string> {
    const reserved = await this.turn.outside("first", this.id);
    const charged = await this.turn.outside("second", reserved);
    this.result = await this.turn.outside("third", charged);
    return this.result;
  }
}

const orderEffects = {
  reserve: effect((_context, id: string, lines: readonly Line[]) => orderSteps.reserve(id, lines)),
  charge: effect(({ idempotencyKey }, payment: Payment) => orderSteps.charge(idempotencyKey, payment)),
  ship: effect((_context, parcel: Parcel) => orderSteps.ship(parcel)),
};

class Order extends Service<typeof orderEffects> {
  static readonly messages: Messages<Order> = { place: { creates: true } };
  static readonly lists = {
    byStatus: list(({ id, status, placedAt, customer, cents }: Order) => ({
      group: [status],
      order: placedAt,
      row: { id, customer, cents },
    })),
  };
  readonly id: string;
  readonly placedAt = this.turn.now();
  status: Status = "placed";
  customer = "";
  lines: readonly Line[] = [];
  cents = 0;
  charge = "";
  tracking = "";

  constructor(_shop: string, id: string) {
    super();
    this.id = id;
  }

  async place({ customer, address, lines }: Basket): Promise<Receipt> {
    this.customer = customer;
    this.lines = lines;
    this.cents = totalCents(lines);
    const { reservation } = await this.turn.outside("reserve", this.id, lines);
    this.status = "reserved";
    const { charge, cents } = await this.turn.outside("charge", { customer, cents: this.cents });
    this.charge = charge;
    this.status = "charged";
    const { tracking } = await this.turn.outside("ship", { address, reservation });
    this.tracking = tracking;
    this.status = "shipped";
    return { status: this.status, cents, tracking };
  }
}

class Shop extends Service {
  static readonly messages: Messages<Shop> = { open: { creates: true }, counts: { readOnly: true } };
  readonly name: string;

  constructor(name: string) {
    super();
    this.name = name;
  }

  open(): string {
    return this.name;
  }

  counts(): number[] {
    return statuses.map((status) => Order.lists.byStatus(status).count());
  }
}

const { workflow, hasHistory, awakeMemory } = JSON.parse(process.argv[3]!) as WorkflowSettings;
const history = hasHistory ? ({ history: "30 d" } as const) : {};
const base = app({ version: 1 });
const empty = base.keyed("orders/:id", EmptyOrder, history).outside(emptyEffects);
const realistic = base.keyed("shops/:shop", Shop).keyed("shops/:shop/orders/:id", Order, history).outside(orderEffects);
const options = { name: "shop", data: process.argv[2]!, http: "127.0.0.1:0", awakeMemoryBytes: awakeMemory };
const node = await (workflow === "empty"
  ? startNode({ ...options, app: empty })
  : startNode({ ...options, app: realistic }));

obey({ port: () => node.address.http!.port, steps: countSteps });
