import { app, Rejection, Service, type Messages } from "maceken";

export class Cards extends Service {
  static readonly messages: Messages<Cards> = { load: true, pay: true };
  readonly credit = new Map<string, number>();

  load(who: string, amount: number): number {
    // only the type is checked for us
    if (!(amount >= 0)) throw new Rejection("how much?");
    this.credit.set(who, (this.credit.get(who) ?? 0) + amount);
    return this.credit.get(who)!;
  }
  pay(who: string, amount: number): number {
    const left = (this.credit.get(who) ?? 0) - amount;
    if (left < 0) throw new Rejection(`${who} has too little on the card`);
    this.credit.set(who, left);
    return left;
  }
}

export default app({ version: 1 }).service("cards", () => new Cards());
