/** The change is confirmed while a cache still has the old price. Await `forget`. */
import { Catalogue, pricesWorld } from "../prices.ts";

export class AnswersEarly extends Catalogue {
  override async set(item: string, price: number) {
    this.prices.set(item, price);
    for (const cache of this.caches) cache.forget(item);
  }
}

export default pricesWorld({ Catalogue: AnswersEarly });
