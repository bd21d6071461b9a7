/** The takings are read before an `await` and written after it. Read and write in one turn. */
import { Shop, shopWorld } from "../shop.ts";

export class AddsToOldSum extends Shop {
  protected override async pay(who: string) {
    const takings = this.takings + 10;
    await this.turn.outside("charge", who);
    this.takings = takings;
  }
}

export default shopWorld(AddsToOldSum);
