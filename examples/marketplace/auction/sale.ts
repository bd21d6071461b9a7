/**
 * The sale of one lot, with a key of its own: `sales/lot-7`. Shows a workflow across two other companies. The payment
 * and the shipment must happen once, and are simply written once.
 */
import { peerKeys, ref, Rejection, Service, type Messages } from "maceken";
import type { BankApi } from "../bank/api.ts";
import type { ShipperKinds } from "../shipper/api.ts";
import type { BestBid } from "./lot.ts";

export class Sale extends Service {
  static readonly messages: Messages<Sale> = { settle: { creates: true, from: "peers" } };

  readonly lot: string;
  state: "sold" | "paid" | "shipped" = "sold";

  constructor(lot: string) {
    super();
    this.lot = lot;
  }

  /** Answers with the label of the parcel. */
  async settle(title: string, seller: string, { hold, bidder }: BestBid): Promise<string> {
    if (this.turn.sender.kind !== "self") throw new Rejection("only the auction house sells");
    await ref<BankApi>("bank/bank").capture(hold, seller, this.lot);
    this.state = "paid";
    const shipment = peerKeys<ShipperKinds>("shipper").shipments(this.lot);
    const label = await shipment.ship({ lot: this.lot, title, recipient: bidder });
    this.state = "shipped";
    return label;
  }
}
