import { app, Service, type Messages } from "maceken";

export class Visits extends Service {
  static readonly messages: Messages<Visits> = { count: true };
  readonly #pages = new Map<string, number>();

  count(page: string): number {
    const visits = (this.#pages.get(page) ?? 0) + 1;
    this.#pages.set(page, visits);
    return visits;
  }
}

export default app({ version: 1 })
  .service("visits", () => new Visits())
  .http({ basePath: "/api" }); // for frameworks that do not take it off
