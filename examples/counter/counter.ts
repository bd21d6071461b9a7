import { app, Service, type Messages } from "maceken";

export class Counter extends Service {
  static readonly messages: Messages<Counter> = { add: true }; // what others may call; a schema can check arguments
  total = 0; // fields are durable

  add(by: number): number {
    this.total += by; // a call completes and is on disk before the caller gets the answer, or it changes nothing
    return this.total;
  }
}

export default app({ version: 1 }).service("counter", () => new Counter());
