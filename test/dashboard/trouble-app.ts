/** For the tests of the dashboard: payments whose jobs, timers and effects fail until they are repaired. */
import { app, effect, list, type Messages, Service } from "maceken";

export const world = { charge: Promise.resolve() };

export const effects = { charge: effect(() => world.charge, { tries: 1 }) };

export class Pay extends Service<typeof effects> {
  static readonly messages: Messages<Pay> = {
    start: true,
    later: true,
    repair: true,
    put: true,
    remove: true,
    wait: true,
    bill: true,
  };
  static readonly lists = { all: list(({ id }: Pay) => ({ order: id, row: id })) };
  readonly id: string;
  isBroken = true;
  paid = 0;
  readonly book = { notes: new Map<string, number>() };

  constructor(id: string) {
    super();
    this.id = id;
  }
  start() {
    void this.run();
  }
  later() {
    this.turn.schedule(this.pay, 0);
  }
  repair() {
    this.isBroken = false;
  }
  put(names: string[], value: number) {
    for (const name of names) this.book.notes.set(name, value);
  }
  remove(name: string) {
    this.book.notes.delete(name);
  }
  wait() {
    this.turn.schedule(this.pay, "1 h");
    void this.snooze();
  }
  bill() {
    void this.collect();
  }
  private async collect() {
    await this.turn.outside("charge");
  }
  private async snooze() {
    await this.turn.sleep("2 h");
  }
  private async run() {
    await this.turn.sleep(1);
    this.pay();
  }
  private pay() {
    if (this.isBroken) throw new Error("no card");
    this.paid++;
  }
}

export default app({ version: 1, failure: "hold" }).keyed("pays/:id", Pay).outside(effects);
