/** Each service handles one call at a time, and waits for the other. List only what must be `exclusive`. */
import { Cache, Catalogue, pricesWorld } from "../prices.ts";

export class BusyCatalogue extends Catalogue {
  static readonly exclusive = true;
}
export class BusyCache extends Cache {
  static readonly exclusive = true;
}

export default pricesWorld({ Catalogue: BusyCatalogue, Cache: BusyCache });
