/** A Rejection after an `await` does not undo the earlier turn. Put the item back in `catch`. */
import { Rejection } from "maceken";
import { Shop, shopWorld } from "../shop.ts";

export class KeepsItem extends Shop {
  override async buy(who: string) {
    if (this.stock === 0) throw new Rejection("sold out");
    this.stock--;
    await this.pay(who);
  }
}

export default shopWorld(KeepsItem);
