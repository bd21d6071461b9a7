/**
 * Goal: the help desk of examples/helpdesk does what its README says, and keeps its customers apart. Method: the app in a simulated system, in one
 * piece and in four parts. helpdesk.long.test.ts tests the page.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { startSystem } from "#maceken/testing/testing.js";
import { toCsv } from "../../examples/helpdesk/csv.ts";
import helpdesk from "../../examples/helpdesk/helpdesk.ts";
import { orgOf } from "../../examples/helpdesk/login.ts";

const acmeKey = "11111111-1111-4111-8111-111111111111";
const rivalKey = "22222222-2222-4222-8222-222222222222";
const acmeId = orgOf(acmeKey);
const rivalId = orgOf(rivalKey);

/** Starts the help desk with the organisations Acme and Rival. `onStore` runs before each file is stored. */
async function startHelpdesk(parts: number, onStore: () => void = () => {}) {
  const mails: string[] = [];
  const files = new Map<string, string>();
  const effects = {
    mail(to: string, subject: string) {
      mails.push(`${to}: ${subject}`);
    },
    store(_folder: string, name: string, text: string) {
      onStore();
      files.set(name, text);
    },
  };
  const system = await startSystem({ helpdesk }, { parts: { helpdesk: parts }, effects: { helpdesk: effects } });
  const acme = system.client("helpdesk/orgs")(acmeId);
  const rival = system.client("helpdesk/orgs")(rivalId);
  await acme.signUp("Acme", "help@acme.test");
  await rival.signUp("Rival", "help@rival.test");
  const ticket = (id: string) => system.client("helpdesk/tickets")(acmeId, id);
  return { system, mails, files, acme, rival, ticket, [Symbol.asyncDispose]: () => system.stop() };
}

const idsUpTo = (count: number): string[] => Array.from({ length: count }, (_, index) => `${index + 1}`);

for (const parts of [1, 4])
  describe(parts === 1 ? "in one piece" : "in four parts", () => {
    test("tickets are listed by status, newest first, in pages of ten", async () => {
      await using desk = await startHelpdesk(parts);
      for (const id of idsUpTo(13)) assert.equal(await desk.acme.open(`ticket ${id}`, "normal"), id);
      await desk.ticket("12").close();
      const first = await desk.acme.overview("open");
      const second = await desk.acme.overview("open", first.next);
      assert.deepEqual(first.counts, { open: 12, late: 0, closed: 1 });
      assert.deepEqual(
        [first, second].map(({ rows }) => rows.map(({ id }) => id).join(" ")),
        ["13 11 10 9 8 7 6 5 4 3", "2 1"],
      );
      assert.equal(second.next, undefined);
      assert.deepEqual((await desk.rival.overview("open", first.next)).rows, []);
    });

    test("the rows, counts and sums follow the search and the filters", async () => {
      await using desk = await startHelpdesk(parts);
      await desk.rival.open("Printer in Zürich", "normal");
      for (const title of ["Printer in Zürich", "Zurich: no printing", "Phone in Zürich"])
        for (const priority of ["normal", "urgent"] as const) {
          const id = await desk.acme.open(title, priority);
          await desk.ticket(id).work(10 * Number(id));
        }
      await desk.ticket("4").close();
      const { counts, minutes } = await desk.acme.overview("open", undefined, { search: "zurich print" });
      assert.deepEqual(counts, { open: 3, late: 0, closed: 1 });
      assert.deepEqual(minutes, [
        { by: "normal", count: 2, sum: 40 },
        { by: "urgent", count: 1, sum: 20 },
      ]);
      const filter = { search: "print", priority: "normal", minMinutes: 15 } as const;
      const { rows } = await desk.acme.overview("open", undefined, filter);
      assert.equal(rows.map(({ id }) => id).join(), "3");
    });

    test("a ticket that stays open is escalated once, also after a crash", async () => {
      await using desk = await startHelpdesk(parts);
      for (const priority of ["urgent", "urgent", "normal"] as const) await desk.acme.open("printer", priority);
      await desk.ticket("1").close();
      desk.system.crash("helpdesk", { downMs: "1 min" });
      await desk.system.advance("2 min");
      assert.deepEqual(desk.mails, ["help@acme.test: Ticket 2 is late"]);
      assert.deepEqual((await desk.acme.overview("late")).counts, { open: 1, late: 1, closed: 1 });
    });

    test("a reopened ticket gets its whole time again, and a second reopening changes nothing", async () => {
      await using desk = await startHelpdesk(parts);
      await desk.acme.open("printer", "normal");
      await desk.ticket("1").close();
      await desk.system.advance("3 h");
      await desk.ticket("1").reopen();
      await desk.system.advance("3 h");
      await desk.ticket("1").reopen();
      assert.deepEqual((await desk.acme.overview("open")).counts, { open: 1, late: 0, closed: 0 });
      await desk.system.advance("2 h");
      assert.deepEqual(desk.mails, ["help@acme.test: Ticket 1 is late"]);
    });

    test("a request reaches only the organisation of its access key, and only the messages for customers", async () => {
      await using desk = await startHelpdesk(parts);
      await desk.acme.open("secret", "normal");
      const before = await desk.acme.overview("open");
      const requests: [accessKey: string, path: string, args: unknown[], status: number][] = [
        [acmeKey, `${acmeId}/csv`, [], 200],
        ["", `${acmeId}/csv`, [], 401],
        [acmeId, `${acmeId}/csv`, [], 401],
        [rivalKey, `${acmeId}/csv`, [], 401],
        [rivalKey, `${acmeId}/leave`, [], 401],
        [rivalKey, `${acmeId}/tickets/1/close`, [], 401],
        [rivalKey, `${rivalId}/tickets/1/close`, [], 404],
        [acmeKey, `${acmeId}/tickets/1/create`, ["changed", "normal"], 404],
        [acmeKey, `${acmeId}/escalate`, ["1", "spam"], 404],
        [acmeKey, `${acmeId}/signUp`, ["Other", "other@acme.test"], 409],
        [acmeKey, `${acmeId}/open`, [" ", "normal"], 400],
        [acmeKey, `${acmeId}/overview`, ["open", "no cursor"], 400],
      ];
      for (const [accessKey, path, args, status] of requests) {
        const headers = { authorization: `Bearer ${accessKey}`, "content-type": "application/json" };
        const request = new Request(`http://helpdesk/orgs/${path}`, {
          method: "POST",
          headers,
          body: JSON.stringify(args),
        });
        assert.equal((await desk.system.fetch("helpdesk", request)).status, status, `${accessKey} ${path}`);
      }
      assert.deepEqual(await desk.acme.overview("open"), before);
      assert.deepEqual(desk.mails, []);
    });

    test("a customer who leaves gets every ticket once despite a crash, and nothing of it stays", async () => {
      await using desk = await startHelpdesk(parts);
      for (const id of idsUpTo(12)) await desk.acme.open(`ticket ${id}`, "normal");
      await desk.rival.open("scanner", "normal");
      const { text } = await desk.acme.csv();
      assert.deepEqual(text.match(/^\d+(?=,)/gm), idsUpTo(12));

      const leaving = desk.acme.leave();
      await desk.system.waitUntil(() => desk.system.read("helpdesk/orgs")(acmeId)!.isLeaving);
      desk.system.crash("helpdesk");
      await desk.system.advance("5 h");
      await leaving;
      assert.deepEqual([...desk.files], [["1.csv", text]]);
      assert.deepEqual(desk.mails, ["help@acme.test: Your help desk is deleted", "help@rival.test: Ticket 1 is late"]);
      await assert.rejects(desk.acme.open("printer", "normal"), { code: "MK_NO_SUCH_KEY" });
      await desk.acme.signUp("Acme again", "help@acme.test");
      assert.deepEqual((await desk.acme.overview("open")).counts, { open: 0, late: 0, closed: 0 });
      await assert.rejects(desk.ticket("1").close(), { code: "MK_NO_SUCH_KEY" });
    });

    test("a customer stays if the last export fails", async () => {
      await using desk = await startHelpdesk(parts, () => {
        throw new Error("the store is down");
      });
      await desk.acme.open("printer", "normal");
      const failed = assert.rejects(desk.acme.leave(), /the store is down/);
      await desk.system.advance("1 s");
      await assert.rejects(desk.acme.open("too late", "normal"), { code: "MK_GUARDED" });
      await desk.system.advance("1 min");
      await failed;
      assert.equal(await desk.acme.open("scanner", "normal"), "2");
    });
  });

test("a title stays one cell of text in the export", () => {
  const cells = {
    "Принтер, 印刷 - 2": '"Принтер, 印刷 - 2"',
    'a "b"\nc': '"a ""b""\nc"',
    "=1+1": `"'=1+1"`,
    "+1": `"'+1"`,
    "-1": `"'-1"`,
    "@SUM(A1)": `"'@SUM(A1)"`,
    "a;=1\t=2\n=3": `"a;'=1\t'=2\n'=3"`,
  };
  for (const [title, cell] of Object.entries(cells)) {
    const csv = toCsv([{ id: "7", title, priority: "normal", status: "open", openedAt: 0, minutes: 15 }], {
      hasHeader: false,
    });
    assert.equal(csv, `7,${cell},normal,open,1970-01-01T00:00:00.000Z,15\r\n`);
  }
});
