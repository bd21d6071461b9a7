/** A hall whose upgrade adds an income to the seats of hall.v1.ts. */
import { app, Service, type Messages } from "maceken";

class Hall extends Service {
  static readonly messages: Messages<Hall> = { sell: true, income: true };
  seats = 10;
  money = 0;
  upgraded(): void {
    this.money = 5 * (10 - this.seats);
  }
  sell(): number {
    this.money += 5;
    return --this.seats;
  }
  income(): number {
    return this.money;
  }
}
export const hallWith = (retired: readonly string[]) => app({ version: 2, retired }).service("hall", () => new Hall());
export const halls = app({ version: 2 }).keyed("halls/:key", Hall as new (key: string) => Hall, { wasUnnamed: true });
