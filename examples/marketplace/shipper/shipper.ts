/**
 * A shipper. Shows an effect: `class … extends Service<typeof effects>` declares what it does to the world, the app
 * supplies it. The label is printed after the turn that asked for it is durable; the customer is answered after that.
 */
import { app, ref, Service, type Messages, type Serves } from "maceken";
import { parcel, type Parcel, type ShipmentApi, type ShipperApi, type ShipperAudit } from "./api.ts";
import { labelPrinter } from "./label-printer.ts";

const effects = { printLabel: labelPrinter(process.env["LABELS_FOLDER"] ?? "labels") };

export class Shipment extends Service<typeof effects> implements Serves<ShipmentApi> {
  static readonly messages: Messages<Shipment, ShipmentApi> = {
    ship: { args: [parcel], creates: true, from: "peers" },
  };

  label: string | null = null;

  constructor(_lot: string) {
    super();
  }

  async ship(parcel: Parcel): Promise<string> {
    const books = ref<Shipper>("shipper/shipper");
    const line = await books.enter(parcel);
    this.label = await this.turn.outside("printLabel", parcel);
    await books.confirm(line, this.label);
    return this.label;
  }
}

/** The shipper's books have a line for each parcel. */
export class Shipper extends Service implements Serves<ShipperApi> {
  static readonly messages: Messages<Shipper> = {
    enter: { from: "peers" },
    confirm: { from: "peers" },
    audit: true,
  };

  readonly #lines: (Parcel & { label: string | null })[] = [];

  enter(parcel: Parcel): number {
    return this.#lines.push({ ...parcel, label: null }) - 1;
  }

  confirm(line: number, label: string): void {
    this.#lines[line]!.label = label;
  }

  audit(): ShipperAudit {
    return { parcels: this.#lines };
  }
}

export default app({ version: 1 })
  .service("shipper", () => new Shipper())
  .keyed("shipments/:lot", Shipment, { history: "30 d" })
  .outside(effects);
