/**
 * Goal: an input that waits for a large erasure is neither a failure nor a deadlock in the checker, keeps its order, and is reported as a
 * gap unless it is a client's call. Method: an organisation with more tickets than one turn erases.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { always, call, check, eventuallyAlways, sometimes, world, type WorldView } from "#maceken/check/check.js";
import { app, type Messages, peerKeys, ref, Service } from "#maceken/index.js";

class Org extends Service {
  static readonly messages: Messages<Org> = { note: { creates: true }, fill: { creates: true }, leave: true };
  readonly name: string;
  readonly notes: string[] = [];
  constructor(name: string) {
    super();
    this.name = name;
  }
  note(text: string) {
    this.notes.push(text);
  }
  fill() {
    for (let id = 0; id < 200; id++) void ref(Ticket, this.name, `${id}`).create();
    return ref(Ticket, this.name, "last").create();
  }
  leave(notes: readonly string[]) {
    this.turn.erase();
    for (const text of notes) void ref(Org, this.name).note(text);
  }
}

class Ticket extends Service {
  static readonly messages: Messages<Ticket> = { create: { creates: true } };
  constructor(_org: string, _id: string) {
    super();
  }
  create() {}
}

const desk = app({ version: 1 }).keyed("orgs/:org", Org).keyed("orgs/:org/tickets/:id", Ticket);

class Crm extends Service {
  static readonly messages: Messages<Crm> = { leaveAndNote: true };
  leaveAndNote() {
    const { orgs } = peerKeys<typeof desk>("desk");
    void orgs("acme").leave([]);
    void orgs("acme").note("1");
    void orgs("other").note("0");
    void orgs("acme").note("2");
  }
}

const nodes = { desk, crm: app({ version: 1 }).service("crm", () => new Crm()) };
const acme = call<typeof Org>("desk/orgs")("acme");
const notesOf = (view: WorldView, org: string): string => view.service<Org>("desk/orgs", org)?.notes.join("") ?? "";
const overtaken = sometimes("overtaken", (view) => notesOf(view, "other") === "0" && notesOf(view, "acme") === "");

for (const [who, calls, gaps, more] of [
  ["a client", [acme.leave([]), acme.note("1"), acme.note("2")], [], []],
  ["the node itself", [acme.leave(["1", "2"])], ["postponed"], []],
  ["a peer", [call<Crm>("crm/crm").leaveAndNote()], ["postponed"], [overtaken]],
] as const)
  for (const walk of [undefined, ...(who === "a peer" ? [{ steps: 300, seed: 1 }] : [])])
    test(`messages of ${who} wait for an erasure, in order${walk === undefined ? "" : ", in a random walk"}`, async () => {
      const properties = [
        always("in order", (view) => "12".startsWith(notesOf(view, "acme"))),
        eventuallyAlways("arrived", (view) => notesOf(view, "acme") === "12" && view.services("tickets").length === 0),
        ...more,
      ];
      const result = await check(world({ nodes, clients: { ann: [acme.fill(), ...calls] }, properties }), { walk });
      assert.equal(result.violation, undefined);
      if (walk === undefined) assert.deepEqual([result.end, result.gaps.map(({ kind }) => kind)], ["complete", gaps]);
    });
