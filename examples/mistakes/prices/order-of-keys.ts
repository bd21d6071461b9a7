/** Of equally cheap items, the one that came first wins. Break ties by name. */
import { Catalogue, pricesWorld } from "../prices.ts";

export class TakesFirst extends Catalogue {
  override cheapest(): string {
    return [...this.prices].sort(([, x], [, y]) => x - y)[0]?.[0] ?? "";
  }
}

export default pricesWorld({ Catalogue: TakesFirst });
