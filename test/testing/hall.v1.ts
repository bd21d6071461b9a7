/** The first version of hall.ts, for tests of upgrades. */
import { app, Service, type Messages } from "maceken";

export class Hall extends Service {
  static readonly messages: Messages<Hall> = { sell: true, hold: true };
  seats = 10;
  sell(): number {
    return --this.seats;
  }
  hold(): void {
    void this.sellLater();
  }
  private async sellLater(): Promise<void> {
    await this.turn.sleep("1 h");
    this.sell();
  }
}
export default app({ version: 1 }).service("hall", () => new Hall());
export const halls = app({ version: 1 }).keyed("halls/:key", Hall as new (key: string) => Hall, { wasUnnamed: true });
