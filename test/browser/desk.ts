/** The app that the tests of pages' calls use. It imports only the public interface, so that it can be copied into a program. */
import { app, Rejection, Service, type DurableEvent, type Messages } from "#maceken/index.js";

export class Desk extends Service<{}, string> {
  static readonly messages: Messages<Desk> = {
    place: true,
    wait: true,
    release: true,
    take: true,
    guarded: { guard: () => false },
    echo: { readOnly: true },
  };
  readonly placed: string[] = [];
  waiting: DurableEvent<null> | undefined;

  place(item: string): number {
    if (item === "") throw new Rejection("order something");
    return this.placed.push(`${item} for ${this.turn.sender.user}`);
  }
  wait(): DurableEvent<null> {
    return (this.waiting = this.turn.event());
  }
  release(): void {
    this.waiting!.resolve(null);
  }
  /** Returns what was placed, and forgets it. */
  take(): string[] {
    return this.placed.splice(0);
  }
  guarded(): void {}
  echo(...args: unknown[]): unknown[] {
    return args;
  }
}

/** A login is the user's name and a number, in the header `x-login` or in the cookie `login`. Logins with the number 0 have expired. */
function authenticate({ headers }: Request): string | undefined {
  const login = headers.get("x-login") ?? /login=(\w+)/.exec(headers.get("cookie") ?? "")?.[1];
  return /^([a-z]+)[1-9]$/.exec(login ?? "")?.[1];
}

export const desks = app({ version: 1 })
  .service("desk", () => new Desk())
  .keyed("desks/:key", Desk as new (key: string) => Desk, { wasUnnamed: true })
  .http({ exactPaths: false, basePath: "/api", authenticate });
export default desks;
