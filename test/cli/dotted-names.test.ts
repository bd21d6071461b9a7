/**
 * Goal: an operator who asks for one key sees nothing of another whose name begins with that name and a dot.
 * Method: a node with such keys writes its log, which the commands then read.
 */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { Desk, deskApp } from "./desk-app.ts";

const desk = new Desk();

before(async () => {
  await desk.up("data");
  await desk.fill("acme", 1, "own title");
  for (const org of ["acme.com", "acme.last"]) {
    await desk.fill(org, 1, "foreign title, about orgs.--acme.open");
    await desk.post(`/orgs/${org}/tickets/1/close`, [], `closes in ${org}`);
  }
  await desk.post("/orgs/acme/signUp", [], "changes nothing");
  await desk.post("/ann/write", ["own note"]);
  await desk.post("/ann.text/write", ["foreign note"]);
  await desk.down();
});

test("the log of a service has its own turns, and none of a service with a longer name", async () => {
  const ofAcme = await desk.text("log", "data", "--service", "orgs/acme");
  assert.match(ofAcme, /orgs\/acme\.last: 0 -> 1/);
  assert.match(ofAcme, /request orgs\/acme\.signUp with idempotency key "changes nothing"/);
  assert.doesNotMatch(ofAcme, /foreign|acme\.com|closes in|acme\.last[./]/);
  const ofAnn = await desk.text("log", "data", "--service", "ann");
  assert.match(ofAnn, /own note/);
  assert.doesNotMatch(ofAnn, /foreign/);
  assert.match(await desk.text("log", "data", "--service", "orgs/acme.com/tickets/1"), /"open" -> "closed"/);
});

test("a name that no service has selects the changes of a field", async () => {
  assert.doesNotMatch(await desk.text("log", "data", "--service", "ann.text"), /own note/);
  assert.match(await desk.text("log", "data", "--service", "orgs.--acme.com.last"), /acme\.com\.last: 0 -> 1/);
});

test("a typed path means the longest name, and brackets lead to the field of a shorter one", async () => {
  assert.match(await desk.text("inspect", "data", "ann.text"), /foreign note/);
  assert.match(await desk.text("inspect", "data", 'ann["text"]'), /^"own note"/);
});

test("a dry run counts a changed key under its own kind", async () => {
  const upgraded = "upgraded() { this.rank++; }\n  close()";
  desk.write("next.ts", deskApp(2).replace("close() {", `${upgraded} {`));
  const { changed } = await desk.json("upgrade", "--dry-run", "data", "next.ts");
  assert.deepEqual(
    changed.map(({ service, values }: { service: string; values: number }) => [service, values]),
    [["tickets", 3]],
  );
});
