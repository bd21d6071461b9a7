/** Goal: the examples of the guide do what it says. Method: its code, as it stands there, in a world of four nodes with faults. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { app, Rejection, Service, type Messages } from "maceken";
import { call, eventuallyAlways, simulate, world } from "maceken/sim";
import { writeFiles } from "../../lib/consumer-project.ts";
import { modules, readDocument } from "../../lib/markdown.ts";
import { scratchDirectory } from "../../lib/scratch.ts";

const folder = scratchDirectory("transactions-guide");
const blocks = modules(readDocument("docs/guide/services/transactions.md"));
writeFiles(folder, {
  "package.json": '{ "type": "module" }',
  ...Object.fromEntries([...blocks].map(([name, { text }]) => [name, text])),
});
const load = (name: string) => import(pathToFileURL(join(folder, name)).href);

type App = ReturnType<typeof app>;
interface Agency {
  book(persons: number): unknown;
  travel(order: string): unknown;
}

async function holds(definition: ReturnType<typeof world>): Promise<void> {
  const { violation } = await simulate(definition, { seeds: 3, shrink: false });
  assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}, seed ${violation.seed}`);
}

test("a journey is booked as a whole, or not at all", async () => {
  const { stockApp, agencyApp } = (await load("journey.ts")) as { stockApp(free: number): App; agencyApp: App };
  const agency = call<Agency>("agency/agency");
  await holds(
    world({
      nodes: { air: stockApp(5), inn: stockApp(5), cars: stockApp(9), agency: agencyApp },
      clients: { ann: [agency.book(3)], ben: [agency.book(3)] },
      properties: [
        eventuallyAlways("one of them travels, and nothing is put aside for the other", (view) => {
          const free = ["air", "inn", "cars"].map((node) => view.service<{ free: number }>(`${node}/stock`)!.free);
          const booked = ["ann", "ben"].filter((client) => view.answers(client)[0]?.ok === true);
          return (free.join() === "2,3,8" && booked.length === 1) || `${free.join()}, booked for ${booked.join()}`;
        }),
      ],
    }),
  );
});

class Bookings extends Service {
  static readonly messages: Messages<Bookings> = { book: true, cancel: true };
  readonly orders = new Set<string>();
  readonly #isFull: boolean;
  constructor(isFull: boolean) {
    super();
    this.#isFull = isFull;
  }
  book(order: string): string {
    if (this.#isFull && order === "ben") throw new Rejection("fully booked");
    this.orders.add(order);
    return "yes";
  }
  cancel(order: string) {
    this.orders.delete(order);
  }
}

test("a tour is undone when one refuses", async () => {
  const { default: agency } = (await load("tour.ts")) as { default: App };
  const bookings = (isFull: boolean) => app({ version: 1 }).service("bookings", () => new Bookings(isFull));
  const at = call<Agency>("agency/agency");
  await holds(
    world({
      nodes: { air: bookings(false), inn: bookings(false), cars: bookings(true), agency },
      clients: { ann: [at.travel("ann")], ben: [at.travel("ben")] },
      properties: [
        eventuallyAlways("one travels, one stays at home", (view) => {
          const found = [
            ...view.services<Bookings>("bookings").map(({ orders }) => [...orders].join()),
            ...["ann", "ben"].map((client) => view.answers(client)[0]?.value),
          ].join("; ");
          return found === "ann; ann; ann; yes, yes, yes; nothing was booked: fully booked" || found;
        }),
      ],
    }),
  );
});
