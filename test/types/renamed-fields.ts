/** Goal: `RenamedFields` accepts only fields as new names. Method: `npm run types` checks this file, with the expected errors. */
import { type RenamedFields, Service } from "#maceken/index.js";

class Tickets extends Service {
  static readonly renamedFields: RenamedFields<Tickets, "secret"> = { a: "next", b: "#own", c: "secret", d: null };
  next = 0;
  private secret = 1;
  take(): number {
    return this.next + this.secret;
  }
}

export function wrongNames(): void {
  // @ts-expect-error
  ({ last: "nxet" }) satisfies RenamedFields<Tickets>;
  // @ts-expect-error
  ({ last: "take" }) satisfies RenamedFields<Tickets>;
}
