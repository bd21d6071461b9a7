import { always, call, world } from "maceken/check";
import cards, { type Cards } from "./cards.ts";
import hall, { type Booking, type Show } from "./hall.ts";

const { load } = call<Cards>("cards/cards");
const { announce, book } = call<typeof Show>("hall/shows")("friday");
const { pay } = call<typeof Booking>("hall/seats")("friday", "A1");

export default world({
  nodes: { hall, cards },
  clients: {
    anna: [announce("M"), load("anna", 20), book(["A1"], "anna"), pay()],
  },
  properties: [
    always("who has paid has the seat", (view) => {
      const hasPaid = view.answers("anna")[3]?.ok === true; // her fourth call
      const booking = view.service<Booking>("hall/seats", "friday", "A1");
      return !hasPaid || booking !== undefined;
    }),
  ],
});
