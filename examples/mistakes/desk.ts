/** A desk that hands out slips for picking up parcels. It uses the clock and chance. */
import { app, Service, type Messages } from "maceken";
import { always, call, world, type WorldDefinition } from "maceken/check";

export interface Slip {
  readonly number: number;
  readonly pin: string;
  readonly readyHour: number;
  readonly lastDay: string;
}

export class Desk extends Service {
  static readonly messages: Messages<Desk> = { issue: true };
  readonly slips: Slip[] = [];

  issue(): Slip {
    const slip = { number: this.number(), pin: this.pin(), readyHour: this.readyHour(), lastDay: this.lastDay() };
    this.slips.push(slip);
    return slip;
  }
  protected number(): number {
    return this.slips.length + 1;
  }
  protected pin(): string {
    return `${Math.floor(this.turn.random() * 1000)}`.padStart(3, "0");
  }
  protected readyHour(): number {
    return (new Date(this.turn.now()).getUTCHours() + 2) % 24;
  }
  protected lastDay(): string {
    return new Date(this.turn.now() + 86_400_000).toISOString().slice(0, 10);
  }
}

export function deskWorld(Kind: new () => Desk): WorldDefinition {
  const desk = call<Desk>("desk/desk");
  const each = (name: string, test: (slip: Slip, at: number, all: Slip[]) => boolean) =>
    always(name, (view) => view.service<Desk>("desk/desk")!.slips.every(test));
  return world({
    nodes: { desk: app({ version: 1 }).service("desk", () => new Kind()) },
    clients: { ann: [desk.issue(), desk.issue()] },
    properties: [
      each("no number is used twice", ({ number }, at, all) => all.findIndex((slip) => slip.number === number) === at),
      each("a PIN has three digits", ({ pin }) => /^\d{3}$/.test(pin)),
      each("the hour exists", ({ readyHour }) => readyHour < 24),
      each("the day exists", ({ lastDay }) => new Date(lastDay).getUTCDate() === Number(lastDay.slice(8))),
    ],
  });
}

export default deskWorld(Desk);
