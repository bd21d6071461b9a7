/**
 * Goal: the code of the tutorial's pages is that of its folders, and each folder does what its chapter says. Method: compare the text; run each folder's
 * nodes in memory, with crashes. test/docs/learn-commands.long.test.ts types the commands.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Rejection } from "maceken";
import { check, violationInWords, world } from "maceken/check";
import { startSystem } from "maceken/testing";
import hall1 from "../../examples/tutorial/1-a-service/hall.ts";
import cards from "../../examples/tutorial/2-a-second-node/cards.ts";
import hall2 from "../../examples/tutorial/2-a-second-node/hall.ts";
import hall3 from "../../examples/tutorial/3-the-outside/hall.ts";
import hall4 from "../../examples/tutorial/4-time/hall.ts";
// Their tests run here.
import "../../examples/tutorial/5-tests/hall.test.ts";
import hallWorld from "../../examples/tutorial/5-tests/hall-world.ts";
import "../../examples/tutorial/6-a-new-version/hall.test.ts";
import hall6 from "../../examples/tutorial/6-a-new-version/hall.ts";
import hall7 from "../../examples/tutorial/7-a-bug/hall.ts";
import { repository } from "../lib/consumer-project.ts";
import { codeBlocks, readDocument } from "../lib/markdown.ts";

const folders = join(repository, "examples/tutorial");
const chapters = readdirSync(folders).sort();
const filesOf = (chapter: string): Map<string, string> =>
  new Map(
    readdirSync(join(folders, chapter), { recursive: true, encoding: "utf8" })
      .filter((name) => name.includes("."))
      .map((name) => [name, readFileSync(join(folders, chapter, name), "utf8")]),
  );

test("each page shows the code of its folder, and what it does not show is known from the chapter before", () => {
  assert.deepEqual(
    readdirSync(join(repository, "docs/learn")).sort(),
    chapters.map((chapter) => `${chapter}.md`),
  );
  let before = new Map<string, string>();
  for (const chapter of chapters) {
    const files = filesOf(chapter);
    const code = codeBlocks(readDocument(`docs/learn/${chapter}.md`)).filter(({ language }) =>
      ["ts", "html"].includes(language),
    );
    for (const { text } of code) {
      const [, name, whole] = /^\/\/ (\S+)\n([^]*)$/.exec(text) ?? [];
      if (name === undefined)
        assert.ok(
          [...files.values()].some((file) => file.includes(text)),
          `${chapter}: ${text}`,
        );
      else assert.equal(whole, files.get(name), `${chapter}/${name}`);
    }
    for (const [name, text] of files)
      assert.ok(
        text === before.get(name) ||
          code.some((block) => block.text.startsWith(`// ${name}\n`) || text.includes(block.text)),
        `${chapter}/${name} is new, and not on the page`,
      );
    before = files;
  }
});

test("1: seats are booked together or not at all, survive a crash, and go with their show", async () => {
  await using system = await startSystem({ hall: hall1 });
  const show = system.client("hall/shows")("friday");
  await show.announce("M");
  assert.equal(await show.book(["A1", "A2"], "anna"), "anna has A1 and A2 for M");
  system.crash("hall");
  await system.advance("1 s");
  await assert.rejects(show.book(["A3", "A2"], "ben"), Rejection);
  assert.deepEqual(await show.plan(), ["A1 anna", "A2 anna"]);
  await show.callOff();
  await show.announce("Nosferatu");
  assert.deepEqual(await show.plan(), []);
});

test("2: a seat is paid once although both nodes are killed, and is free again if the card refuses", async () => {
  await using system = await startSystem({ hall: hall2, cards });
  const show = system.client("hall/shows")("friday");
  await show.announce("M");
  await system.client("cards/cards").load("anna", 20);
  await assert.rejects(show.book(["A1", "A2"], "ben"), /too little/);
  const booking = show.book(["A1"], "anna");
  await system.waitUntil(() => system.read("cards/cards").credit.get("anna") === 8);
  system.crash("hall");
  system.crash("cards");
  await system.advance("1 min");
  assert.equal(await booking, "anna has A1; 8 left on the card");
  assert.equal(system.read("cards/cards").credit.get("anna"), 8);
});

test("3: the ticket is sent when the mail server is back", async () => {
  const sent: string[] = [];
  let isUp = false;
  const sendTicket = async (who: string, seat: string): Promise<void> => {
    if (!isUp) throw new Error("down");
    sent.push(`${who} ${seat}`);
  };
  await using system = await startSystem({ hall: hall3, cards }, { effects: { hall: { sendTicket } } });
  await system.client("cards/cards").load("anna", 20);
  const show = system.client("hall/shows")("friday");
  await show.announce("M");
  await show.book(["A1"], "anna");
  await system.advance("1 min");
  isUp = true;
  await system.advance("5 s");
  assert.deepEqual(sent, ["anna A1"]);
});

test("4: a seat that is not paid is free, also if the hall was down; and the checker finds the mistake as the next page shows it", async () => {
  const sendTicket = async (): Promise<void> => {};
  await using system = await startSystem({ hall: hall4, cards }, { effects: { hall: { sendTicket } } });
  const show = system.client("hall/shows")("friday");
  await show.announce("M");
  await show.book(["A1"], "anna");
  system.crash("hall", { downMs: "2 min" });
  await system.advance("121 s");
  assert.deepEqual(await show.plan(), []);

  const { clients, properties } = hallWorld;
  const { violation } = await check(
    world({ nodes: { hall: hall4, cards }, clients: Object.fromEntries(clients), properties: [...properties] }),
  );
  const shown = codeBlocks(readDocument("docs/learn/5-tests.md")).find(({ text }) =>
    text.startsWith("violated: "),
  )!.text;
  const [title, ...steps] = shown.trimEnd().split("\n");
  assert.equal(title, `violated: ${violation!.property}`);
  const words = violationInWords(violation!);
  assert.ok(steps.length > 4);
  for (const step of steps) assert.ok(words.includes(step), `${step}\n${words}`);
});

test("6: new bookings have the new price", async () => {
  const sendTicket = async (): Promise<void> => {};
  await using system = await startSystem({ hall: hall6, cards }, { effects: { hall: { sendTicket } } });
  await system.client("cards/cards").load("anna", 20);
  const show = system.client("hall/shows")("friday");
  await show.announce("M");
  await show.book(["A1"], "anna");
  assert.equal(await show.income(), 0);
  await system.client("hall/seats")("friday", "A1").pay();
  assert.equal(await show.income(), 14);
});

test("7: a payment for row D is held after the card was charged, and other rows get their door", async () => {
  const tickets: string[] = [];
  const sendTicket = async (_who: string, seat: string): Promise<void> => void tickets.push(seat);
  await using system = await startSystem({ hall: hall7, cards }, { effects: { hall: { sendTicket } } });
  await system.client("cards/cards").load("ben", 30);
  const show = system.client("hall/shows")("friday");
  await show.announce("M");
  await show.book(["C1", "D2"], "ben");
  assert.equal(await system.client("hall/seats")("friday", "C1").pay(), "paid; 16 left on the card; RIGHT door");
  await assert.rejects(system.client("hall/seats")("friday", "D2").pay(), { code: "MK_HELD_BACK" });
  assert.equal(system.read("cards/cards").credit.get("ben"), 2);
  assert.deepEqual(tickets, ["C1"]);
  assert.match(system.deadLetters("hall")[0]!.error, /TypeError/);
});
