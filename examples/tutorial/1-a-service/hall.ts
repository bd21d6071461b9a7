import { app, direct, list, Rejection, Service } from "maceken";
import type { Messages } from "maceken";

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
  book(seats: string[], who: string): string {
    // one transaction: all of these seats, or none
    for (const seat of seats) direct(Booking, this.id, seat).create(who);
    return `${who} has ${seats.join(" and ")} for ${this.film}`;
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
}

export default app({ version: 1 })
  .keyed("shows/:show", Show)
  .keyed("shows/:show/seats/:seat", Booking);
