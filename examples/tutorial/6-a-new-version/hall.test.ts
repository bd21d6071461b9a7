import assert from "node:assert/strict";
import { test } from "node:test";
import { check, violationInWords } from "maceken/check";
import { startSystem } from "maceken/testing";
import cards from "./cards.ts";
import hallWorld from "./hall-world.ts";
import hall from "./hall.ts";

const sendTicket = async () => {}; // stands for the mail server

test("a seat that nobody pays is free again after a minute", async () => {
  await using system = await startSystem(
    { hall, cards },
    { effects: { hall: { sendTicket } } },
  );
  const show = system.client("hall/shows")("friday");
  await show.announce("Metropolis");
  await show.book(["A1"], "anna");
  await system.advance("59 s");
  assert.deepEqual(await show.plan(), ["A1 anna (not paid)"]);
  await system.advance("1 s");
  assert.deepEqual(await show.plan(), []);
});

test("a crash during a payment loses nothing, and nobody pays twice", async () => {
  await using system = await startSystem(
    { hall, cards },
    { effects: { hall: { sendTicket } } },
  );
  await system.client("cards/cards").load("anna", 20); // enough for one seat
  const show = system.client("hall/shows")("friday");
  await show.announce("Metropolis");
  await show.book(["A1"], "anna");
  // not awaited: the node is killed first
  const paying = system.client("hall/seats")("friday", "A1").pay();
  await system.waitUntil(
    () => system.read("cards/cards").credit.get("anna")! < 20,
  );
  system.crash("hall");
  await system.advance("2 min");
  assert.match(await paying, /^paid/);
});

test("who has paid has the seat, in every order of events", async () => {
  const { violation } = await check(hallWorld);
  assert.ok(
    violation === undefined,
    violation && violationInWords(violation),
  );
});
