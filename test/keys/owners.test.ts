/**
 * Goal: with `needsOwner`, no key is created below an owner that does not exist, however the message arrives.
 * Method: simulated nodes, whose keys sleep whenever the node is idle.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { browserClient } from "#maceken/browser/browser.js";
import { always, call, check, world } from "#maceken/check/check.js";
import {
  app,
  type KindOptions,
  list,
  type MaceKenError,
  type Messages,
  peerKeys,
  ref,
  Service,
} from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { listened, run, shows } from "../browser/live-harness.ts";
import { watchKernels } from "./sleep/watched-kernels.ts";
import { outcomeOf } from "./desk.ts";

class Club extends Service {
  static readonly messages: Messages<Club> = { found: { creates: true }, erase: true, end: true };
  readonly name: string;

  constructor(name: string) {
    super();
    this.name = name;
  }
  found(members = 0) {
    for (let id = 0; id < members; id++) void ref(Member, this.name, `${id}`).join();
  }
  erase() {
    this.turn.erase();
  }
  end(lastMember?: string) {
    if (lastMember !== undefined) void ref(Member, this.name, lastMember).join();
    this.turn.end({ keepKeysBelow: true });
  }
}

class Member extends Service {
  static readonly messages: Messages<Member> = { join: { creates: true }, visit: true, end: true };
  static readonly lists = { all: list((member: Member) => ({ row: member.path }), { global: true }) };
  readonly path: string;
  visits = 0;

  constructor(club: string, id: string) {
    super();
    this.path = `${club}/${id}`;
  }
  join() {}
  visit() {
    return ++this.visits;
  }
  end() {
    this.turn.end();
  }
}

/** It has no message with `creates`. */
class Locker extends Service {
  static readonly messages: Messages<Locker> = { put: true, content: { readOnly: true } };
  things: string[] = [];

  constructor(_club: string, _id: string) {
    super();
  }
  put(thing: string) {
    this.things.push(thing);
  }
  content() {
    return this.things;
  }
}

class Office extends Service {
  static readonly messages: Messages<Office> = { enrol: true, enrolLater: true, foundAndEnrol: true, members: true };
  enrol(club: string, id: string) {
    return peerKeys<ReturnType<typeof clubs>>("town").members(club, id).join();
  }
  enrolLater(club: string, id: string) {
    this.turn.schedule(this.enrolOneWay, "5 s", club, id);
  }
  foundAndEnrol(club: string, id: string) {
    void ref(Club, club).found();
    return ref(Member, club, id).join();
  }
  members() {
    return Member.lists.all().page().rows;
  }
  private enrolOneWay(club: string, id: string) {
    void this.enrol(club, id);
  }
}

function clubs(options: KindOptions = { needsOwner: true }, ofOwner: KindOptions = {}) {
  return app({ version: 1 })
    .keyed("clubs/:club", Club, ofOwner)
    .keyed("clubs/:club/members/:id", Member, options)
    .keyed("clubs/:club/lockers/:id", Locker, options);
}

const withOffice = (base: ReturnType<typeof clubs>) => base.service("office", () => new Office());

async function start(town = clubs(), parts = 1) {
  const other = app({ version: 1 }).service("office", () => new Office());
  const system = await startSystem({ town: withOffice(town), other }, { parts: { town: parts } });
  const office = system.client("town/office");
  return {
    system,
    office,
    club: system.client("town/clubs"),
    member: system.client("town/members"),
    locker: system.client("town/lockers"),
    async members() {
      await system.advance("10 s");
      return office.members();
    },
    [Symbol.asyncDispose]: () => system.stop(),
  };
}

for (const [title, parts, ofOwner] of [
  ["in one piece", 1, {}],
  ["in parts", 2, {}],
  ["in parts, below an owner with `wasUnnamed`", 2, { wasUnnamed: true }],
] as const)
  describe(title, () => {
    for (const fate of ["was never created", "has ended", "was erased", "exists"] as const)
      test(`a client, HTTP, a ref, a peer and a timer create a key only if its owner exists: it ${fate}`, async () => {
        await using node = await start(clubs(undefined, ofOwner), parts);
        const { system, club, member, office } = node;
        await office.enrolLater("chess", "timer");
        if (fate !== "was never created") await club("chess").found();
        if (fate === "has ended") await club("chess").end();
        if (fate === "was erased") await club("chess").erase();
        const request = new Request("http://town/clubs/chess/members/http/join", {
          method: "POST",
          headers: { "content-type": "application/json" },
          body: "[]",
        });
        const outcomes = [
          (await system.fetch("town", request)).status,
          await outcomeOf(member("chess", "client").join()),
          await outcomeOf(office.enrol("chess", "ref")),
          await outcomeOf(system.client("other/office").enrol("chess", "peer")),
        ];
        const exists = fate === "exists";
        const made = ["client", "http", "peer", "ref", "timer"].map((id) => `chess/${id}`);
        assert.deepEqual(outcomes, exists ? [200, "ok", "ok", "ok"] : [404, ...Array(3).fill("MK_NO_SUCH_KEY")]);
        assert.deepEqual([await node.members(), system.deadLetters("town")], [exists ? made : [], []]);
      });

    test("the refusal names the owner, and says that nothing has run", async () => {
      await using node = await start(clubs(undefined, ofOwner), parts);
      await assert.rejects(node.member("chess", "ann").join(), (error: MaceKenError) => {
        assert.match(error.message, /its owner clubs\/chess does not exist/);
        return error.certainlyDidNotRun;
      });
    });

    test("an owner counts from the turn that creates it, also for the next message of the same sender", async () => {
      await using node = await start(clubs(undefined, ofOwner), parts);
      await node.club("chess").found(1);
      await node.office.foundAndEnrol("go", "ann");
      assert.deepEqual(await node.members(), ["chess/0", "go/ann"]);
    });
  });

test("a message is refused at once during the erasure of its owner, so it never reaches the next owner of that name", async () => {
  await using node = await start();
  const { club, member } = node;
  await club("chess").found(210);
  await node.system.advance("1 s");
  const calls = [
    club("chess").erase(),
    member("chess", "late").join(),
    member("chess", "99").join(),
    club("chess").found(),
  ];
  assert.deepEqual(await Promise.all(calls.map(outcomeOf)), ["ok", "MK_NO_SUCH_KEY", "MK_NO_SUCH_KEY", "ok"]);
  assert.deepEqual(await node.members(), []);
});

test("a sleeping owner counts, and stays asleep", async (t) => {
  const kernels = watchKernels(t);
  await using node = await start(clubs({ needsOwner: true, sleep: false }));
  await node.club("chess").found();
  await node.system.advance("1 min");
  const kernel = kernels.get("town")!;
  const wakings = t.mock.method(kernel.executor, "wake");
  assert.equal(kernel.state.keyed!.size, 0);
  await node.member("chess", "ann").join();
  assert.deepEqual([kernel.state.keyed!.size, wakings.mock.callCount()], [1, 0]);
});

test("a kind without `creates` refuses reads and writes below a missing owner, and an unknown message as such", async () => {
  await using node = await start();
  const locker = node.locker("chess", "1");
  // @ts-expect-error no such message
  const outcomes = await Promise.all([locker.content(), locker.put("hat"), locker.other()].map(outcomeOf));
  assert.deepEqual(outcomes, ["MK_NO_SUCH_KEY", "MK_NO_SUCH_KEY", "MK_METHOD_UNKNOWN"]);
  await node.club("chess").found();
  assert.deepEqual(await locker.content(), []);
  assert.equal(node.system.read("town/lockers")("chess", "1"), undefined);
});

test("after end() of the owner, the keys below it go on, but none is created, also not by its last turn", async () => {
  await using node = await start();
  const { club, member } = node;
  await club("chess").found(2);
  await node.system.advance("1 s");
  await club("chess").end("last");
  assert.equal(await member("chess", "0").visit(), 1);
  await member("chess", "1").end();
  assert.equal(await outcomeOf(member("chess", "1").join()), "MK_NO_SUCH_KEY");
  assert.deepEqual(await node.members(), ["chess/0"]);
});

test("keys that were created without an owner before the option go on, until an owner of that name is erased", async () => {
  await using node = await start(clubs({ needsOwner: false }));
  const { club, member } = node;
  await member("chess", "old").join();
  await node.system.upgrade("town", withOffice(clubs()));
  assert.equal(await outcomeOf(member("chess", "old").join()), "ok");
  assert.equal(await outcomeOf(member("chess", "new").join()), "MK_NO_SUCH_KEY");
  await club("chess").found();
  await club("chess").erase();
  assert.deepEqual(await node.members(), []);
});

test("a live query of an unused key follows the creation and the end of its owner", async (t) => {
  const { node, url } = await run(clubs());
  const content = listened(t, browserClient<ReturnType<typeof clubs>>(url).lockers("chess", "1").content.live());
  await shows(content, "MK_NO_SUCH_KEY");
  await node.client("clubs")("chess").found();
  await shows(content, []);
  await node.client("clubs")("chess").end();
  await shows(content, "MK_NO_SUCH_KEY");
});

test("the OpenAPI document has status 404 for messages that create a key, if its kind has the option", async () => {
  for (const needsOwner of [true, false]) {
    const { url } = await run(clubs({ needsOwner }).http({ openapi: true }));
    const { paths, components } = (await (await fetch(`${url}/openapi.json`)).json()) as any;
    const has404 = (path: string): boolean => "404" in paths[`/clubs/{club}/${path}`].post.responses;
    assert.deepEqual(["members/{id}/join", "lockers/{id}/put", "found"].map(has404), [needsOwner, needsOwner, false]);
    assert.equal(/owner/.test(components.responses.NoSuchKey.description), needsOwner);
  }
});

test("the checker finds a key below an erased owner only without the option", async () => {
  const chess = call<typeof Club>("town/clubs")("chess");
  const clients = {
    ann: [chess.found(), chess.erase()],
    ben: [call<typeof Member>("town/members")("chess", "ben").join()],
  };
  const owned = always("owned", (view) => view.services("members").length <= view.services("clubs").length);
  for (const needsOwner of [true, false]) {
    const { verdict } = await check(world({ nodes: { town: clubs({ needsOwner }) }, clients, properties: [owned] }));
    assert.equal(verdict, needsOwner ? "holds" : "violated");
  }
});

test("the option is refused where there is no owner, and unless it is true or false", () => {
  const empty = app({ version: 1 });
  for (const [declare, message] of [
    [() => empty.keyed("clubs/:club", Club, { needsOwner: true }), /has `needsOwner`, but no owner/],
    // @ts-expect-error the types refuse it too
    [() => clubs({ needsOwner: "yes" }), /must be true or false/],
  ] as const)
    assert.throws(declare, { code: "MK_SERVICE_INVALID", message });
});
