import { app, direct, list, ref, Rejection, Service } from "maceken";
import type { Messages } from "maceken";
import type { Cards } from "./cards.ts";

const cards = ref<Cards>("cards/cards"); // node and service, on any machine
const price = 12;

export class Show extends Service {
  // what others may call
  static readonly messages: Messages<Show> = {
    announce: { creates: true },
    book: true,
    plan: { readOnly: true },
    callOff: true,
  };
  readonly id: string;
  film = ""; // fields are durable

  constructor(id: string) {
    super();
    this.id = id;
  }
  announce(film: string) {
    this.film = film;
  }
  async book(seats: string[], who: string): Promise<string> {
    // before the wait: others may book while this call waits
    for (const seat of seats) direct(Booking, this.id, seat).create(who);
    try {
      // happens exactly once, whichever process is killed now
      const left = await cards.pay(who, seats.length * price);
      return `${who} has ${seats.join(" and ")}; ${left} left on the card`;
    } catch (error) {
      // Cards.pay has no await, so its Rejection means: not paid
      if (error instanceof Rejection)
        for (const seat of seats) direct(Booking, this.id, seat).release();
      throw error;
    }
  }
  plan(): string[] {
    return Booking.lists.all().page({ limit: 500 }).rows;
  }
  callOff() {
    this.turn.erase(); // this show, and all its bookings
  }
}

export class Booking extends Service {
  static readonly messages: Messages<Booking> = {
    create: { creates: true, from: "peers" },
    release: { from: "peers" },
  };
  static readonly lists = {
    all: list(({ seat, who }: Booking) => ({ row: `${seat} ${who}` })),
  };
  readonly seat: string;
  who = "";
  isTaken = false;

  constructor(_show: string, seat: string) {
    super();
    this.seat = seat;
  }
  create(who: string) {
    // changes nothing; the caller gets the reason
    if (this.isTaken) throw new Rejection(`${this.seat} is taken`);
    this.isTaken = true;
    this.who = who;
  }
  release() {
    this.turn.end(); // removes this key, and its row in the list
  }
}

export default app({ version: 1 })
  .keyed("shows/:show", Show)
  .keyed("shows/:show/seats/:seat", Booking);
