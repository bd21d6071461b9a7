/** Nobody looks at the outcome of the payment. Await it. */
import { Shop, shopWorld } from "../shop.ts";

export class DoesNotWait extends Shop {
  protected override async pay(who: string) {
    this.turn.outside("charge", who);
    this.takings += 10;
  }
}

export default shopWorld(DoesNotWait);
