/** Others buy between the look at the stock and taking from it. Take before the `await`. */
import { Rejection } from "maceken";
import { Shop, shopWorld } from "../shop.ts";

export class TakesLate extends Shop {
  override async buy(who: string) {
    if (this.stock === 0) throw new Rejection("sold out");
    await this.pay(who);
    this.stock--;
  }
}

export default shopWorld(TakesLate);
