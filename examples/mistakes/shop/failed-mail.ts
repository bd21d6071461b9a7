/** A receipt that cannot be mailed counts as a failed payment. Do not await it inside the `try`. */
import { Shop, shopWorld } from "../shop.ts";

export class WaitsForMail extends Shop {
  protected override async pay(who: string) {
    await this.turn.outside("charge", who);
    this.takings += 10;
    await this.turn.outside("mail", who); // here
  }
}

export default shopWorld(WaitsForMail);
