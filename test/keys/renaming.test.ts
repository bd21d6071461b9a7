/**
 * Goal: a renamed kind keeps its keys, lists and answers, and `authenticate` sees one key by whichever path it is called.
 * Method: versions of one app on real nodes in this process, one after the other on one directory.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type KindOptions, list, type Messages, ref, Service, startNode } from "#maceken/index.js";
import { dataFolder, run } from "../browser/live-harness.ts";
import { post as postTo } from "../lib/post.ts";

class Org extends Service {
  static readonly messages: Messages<Org> = { hire: true, members: { readOnly: true }, leave: true };
  readonly id: string;
  constructor(id: string) {
    super();
    this.id = id;
  }
  async hire(id: string) {
    await ref(Member, this.id, id).bill();
  }
  members(after?: string) {
    return Member.lists.all().page({ limit: 1, after });
  }
  leave() {
    this.turn.erase();
  }
}

class Member extends Service {
  static readonly messages: Messages<Member> = { bill: true, get: { readOnly: true } };
  static readonly lists = { all: list((member: Member) => ({ row: member.id })) };
  readonly id: string;
  bills = 0;
  constructor(_org: string, id: string) {
    super();
    this.id = id;
  }
  bill() {
    return ++this.bills;
  }
  get() {
    return this.bills;
  }
}

function appOf(owner: string, inner: string, ofOwner: KindOptions = {}, ofInner: KindOptions = {}) {
  return app({ version: 1 })
    .keyed(`${owner}/:org` as "orgs/:org", Org, ofOwner)
    .keyed(`${owner}/:org/${inner}/:id` as "orgs/:org/members/:id", Member, ofInner);
}
const renamed = () => appOf("teams", "people", { was: "orgs/:org" }, { was: "orgs/:org/members/:id" });

async function post(url: string, args: unknown[] = [], headers: Record<string, string> = {}): Promise<any> {
  const answer = await postTo(url, args, headers);
  return answer.ok ? answer.json().catch(() => undefined) : answer.status;
}

test("a renamed kind keeps its keys, cursors and idempotency keys, and its refusals name the option", async () => {
  const data = dataFolder();
  const refusalOf = (next: ReturnType<typeof appOf>): Promise<string> =>
    startNode({ app: next, name: "shop", data }).then(
      (node) => node.stop().then(() => "started"),
      (error) => error.remedy,
    );
  const first = await run(appOf("orgs", "members"), data);
  for (const id of ["1", "2"]) await post(`${first.url}/orgs/acme/hire`, [id]);
  const once = { "idempotency-key": "once" };
  assert.equal(await post(`${first.url}/orgs/acme/members/1/bill`, [], once), 2);
  const { next } = await post(`${first.url}/orgs/acme/members`);
  await first.node.stop();
  assert.match(await refusalOf(appOf("teams", "members")), /\{ was: "orgs\/:org" \}/);
  assert.match(await refusalOf(appOf("orgs", "people")), /\{ was: "orgs\/:org\/members\/:id" \}/);
  assert.match(await refusalOf(appOf("orgs", "members", { was: "teams/:org" })), /Remove `was` from orgs/);

  const second = await run(renamed(), data);
  assert.equal(await post(`${second.url}/teams/acme/people/1/bill`, [], once), 2);
  assert.deepEqual((await post(`${second.url}/teams/acme/members`, [next])).rows, ["2"]);
  assert.doesNotMatch(second.notes.join(), /rebuilt/);
  await second.node.stop();
  const inner = { was: "groups/:org/members/:id" };
  assert.match(await refusalOf(appOf("teams", "people")), /\{ was: "orgs\/:org" \}/);
  assert.match(
    await refusalOf(appOf("groups", "people", { was: "teams/:org" }, inner)),
    /was: \["orgs\/:org", "teams\/:org"\]/,
  );

  const { url } = await run(
    appOf("groups", "people", { was: ["orgs/:org", "teams/:org"] }, inner).http({ exactPaths: false }),
    data,
  );
  for (const owner of ["orgs", "teams", "groups"]) assert.equal(await post(`${url}/${owner}/acme/people/1/get`), 2);
  await post(`${url}/teams/acme/leave`);
  assert.equal(await post(`${url}/groups/acme/people/1/get`), 404);
  await post(`${url}/teams/acme/hire`, ["2"]);
  assert.equal(await post(`${url}/groups/acme/people/1/get`), 0);
});

test("`authenticate` sees the present path of a key, however the caller spells it", async () => {
  const seen = new Set<string>();
  const guarded = renamed().http({
    exactPaths: false,
    authenticate(request, { kind, params }) {
      seen.add(`${new URL(request.url).pathname} ${kind} ${JSON.stringify(params)}`);
      return new Response("no", { status: 403 });
    },
  });
  const { url } = await run(guarded);
  const paths = ["teams/a/people/1", "orgs/a/members/1", "orgs/a/people/1", "teams/a/members/1", "members/a/1"];
  for (const path of paths)
    for (const spelt of [path, path.replaceAll("/", ".--")])
      assert.equal(await post(`${url}/${spelt}/bill`), 403, spelt);
  assert.deepEqual([...seen], ['/teams/a/people/1/bill people {"org":"a","id":"1"}']);
});

test("an earlier path must be one that the kind can have had, and stays taken", async () => {
  const refuses = (declare: () => unknown, message: RegExp): void =>
    assert.throws(declare, { code: "MK_SERVICE_INVALID", message });
  for (const was of ["orgs", [""]]) refuses(() => appOf("teams", "members", { was: was as string }), /not a path/);
  for (const was of [7, null]) refuses(() => appOf("teams", "members", { was: was as never }), /must be a string/);
  refuses(() => appOf("teams", "members", { was: "orgs/:org/teams/:id" }), /keeps its owner/);
  refuses(() => appOf("teams", "members", {}, { was: "orgs/:org/members/:id" }), /keeps its owner/);
  refuses(() => appOf("teams", "members", {}, { was: "teams/:org/teams/:id" }), /belongs to teams/);
  refuses(() => appOf("teams", "orgs", { was: "orgs/:org" }), /which teams\/:org had before/);
  const clash = async () =>
    startNode({
      app: appOf("teams", "members", { was: "firms/:org" }).service("firms", () => new Org("")),
      name: "shop",
      data: dataFolder(),
    });
  await assert.rejects(clash, /was called firms, and so has the name of a service/);
});
