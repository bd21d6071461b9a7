/** `reduce` throws while there are no prices yet. Handle the empty list. */
import { Catalogue, pricesWorld } from "../prices.ts";

export class NeedsItems extends Catalogue {
  override cheapest(): string {
    return [...this.prices].sort().reduce((best, each) => (each[1] < best[1] ? each : best))[0];
  }
}

export default pricesWorld({ Catalogue: NeedsItems });
