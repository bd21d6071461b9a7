/** After a restart, the catalogue no longer knows its caches. Store the field. */
import { type Ref, volatile } from "maceken";
import { Catalogue, pricesWorld, type Cache } from "../prices.ts";

export class ForgetsCaches extends Catalogue {
  override readonly caches = volatile(() => new Set<Ref<Cache>>());
}

export default pricesWorld({ Catalogue: ForgetsCaches });
