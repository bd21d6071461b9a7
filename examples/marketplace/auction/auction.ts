/**
 * An auction house. Shows a conversation with other owners' nodes: a bid is answered after the bank was asked, and a
 * lot closes by a durable timer. The handlers wait with `await`, over any crash. There is no retry, no time-out and no
 * check for duplicates here, because messages are handled exactly once.
 */
import { app, ref, Rejection, Service, type Messages, type Ref, type Serves } from "maceken";
import { account, cents, type BankApi } from "../bank/api.ts";
import { lotId, openForMs, title } from "./api.ts";
import type { AuctionApi, AuctionAudit, AuctionRefusal, BidAnswer, BidResult, LotFollower, LotView } from "./api.ts";
import { Lot } from "./lot.ts";
import { Sale } from "./sale.ts";

export class AuctionHouse extends Service implements Serves<AuctionApi> {
  static readonly messages: Messages<AuctionHouse, AuctionApi> = {
    openLot: { args: [title, account, openForMs], from: "http" },
    bid: { args: [lotId, account, cents] },
    lots: true,
    follow: { from: "peers" },
    audit: true,
  };

  readonly #bank: Ref<BankApi>;
  readonly #lots = new Map<string, Lot>();
  readonly #followers = new Set<Ref<LotFollower>>();
  readonly #answers: Record<BidResult, number> = { accepted: 0, outbid: 0, rejected: 0, closed: 0 };
  #waiting = 0;

  constructor(bank: Ref<BankApi>) {
    super();
    this.#bank = bank;
  }

  openLot(title: string, seller: string, openForMs: number): string {
    const lot = new Lot(`lot-${this.#lots.size + 1}`, title, seller);
    this.#lots.set(lot.id, lot);
    this.turn.schedule(this.#close, openForMs, lot);
    this.#announce(lot);
    return lot.id;
  }

  async bid(lotId: string, bidder: string, cents: number): Promise<BidAnswer> {
    const lot = this.#lots.get(lotId);
    if (lot === undefined) throw refusal(`there is no lot ${lotId}`, { code: "UNKNOWN_LOT", lot: lotId });
    if (!lot.takes(cents)) return this.#tooLate(lot);
    this.#waiting++;
    let hold: number;
    try {
      hold = await this.#bank.hold(bidder, cents);
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      return this.#count("rejected", lot);
    } finally {
      this.#waiting--;
    }
    // Others have bid while the bank was asked, and the lot may have closed.
    if (!lot.takes(cents)) {
      this.#bank.release(hold);
      return this.#tooLate(lot);
    }
    if (lot.best !== null) this.#bank.release(lot.best.hold);
    lot.best = { bidder, cents, hold };
    this.#announce(lot);
    return this.#count("accepted", lot);
  }

  async #close(lot: Lot): Promise<void> {
    lot.state = lot.best === null ? "unsold" : "sold";
    this.#announce(lot);
    if (lot.best === null) return;
    lot.label = await ref(Sale, lot.id).settle(lot.title, lot.seller, lot.best);
    lot.state = "shipped";
  }

  lots(): LotView[] {
    return [...this.#lots.values()].filter((lot) => lot.state === "open").map((lot) => lot.view());
  }

  follow(follower: Ref<LotFollower>): void {
    this.#followers.add(follower); // equal addresses are the same object, so a Set is enough
    for (const lot of this.lots()) follower.lotChanged(lot);
  }

  audit(): AuctionAudit {
    return {
      lots: [...this.#lots.values()].map((lot) => ({
        ...lot.view(),
        seller: lot.seller,
        state: lot.state,
        label: lot.label,
      })),
      answers: this.#answers,
      waiting: this.#waiting,
    };
  }

  #announce(lot: Lot): void {
    for (const follower of this.#followers) follower.lotChanged(lot.view());
  }

  #tooLate(lot: Lot): BidAnswer {
    return this.#count(lot.state === "open" ? "outbid" : "closed", lot);
  }

  #count(result: BidResult, lot: Lot): BidAnswer {
    this.#answers[result]++;
    return { result, price: lot.price };
  }
}

const refusal = (message: string, details: AuctionRefusal) => new Rejection(message, details);

export default app({ version: 1 })
  .service("house", () => new AuctionHouse(ref<BankApi>("bank/bank")))
  .keyed("sales/:lot", Sale, { history: "30 d" });
