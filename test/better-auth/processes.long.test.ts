/** Goal: logins hold under kills, races, take-overs, parts, `--log`, restores and purges. Method: Better Auth's routes, in real processes. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";
import { freePort } from "../lib/free-ports.ts";
import { PostgresServer } from "../lib/postgres.ts";
import { maceken, password, Site } from "./site.ts";

const root = temporaryDirectory("logins");
after(() => removeDirectory(root));

function atOnce<T>(count: number, work: (at: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, at) => work(at)));
}

test("a kill after each commit of signing up, founding and joining leaves nothing half done", async (t) => {
  const options = { data: join(root, "kills") };
  let site = new Site(t, options);
  const owner = await site.signUp("owner");
  const home = await site.found(owner, "home");
  /** Each prepares a flow, and returns it. */
  const flows: ((name: string) => Promise<() => Promise<unknown>>)[] = [
    async (name) => () => site.signUp(`new-${name}`),
    async (name) => () => site.found(owner, name),
    async (name) => {
      const guest = await site.signUp(name);
      const invitation = await site.invite(owner, home, guest.email);
      return () => site.join(guest, invitation);
    },
  ];
  for (const prepare of flows) {
    for (let commits = 1; ; commits++) {
      const flow = await prepare(`name${commits}`);
      await site.succeed(`kill-after/${commits}`);
      const failure = await flow().then(
        () => undefined,
        (error: Error) => error,
      );
      if (failure === undefined) {
        assert.ok(commits > 1, "the flow was killed at least once");
        await site.succeed("kill-after/Infinity");
        break;
      }
      assert.match(failure.message, /fetch failed/);
      await site.ended;
      site = new Site(t, options);
      assert.equal((await site.records("account")).length, (await site.records("user")).length);
      const tenants = await site.records("organization");
      for (const { id } of tenants) assert.ok(await site.admits(owner, id!));
      const invitations = await site.records("invitation");
      assert.ok(invitations.every(({ status }) => status === "accepted"));
      assert.equal((await site.records("member")).length, tenants.length + invitations.length);
    }
  }
});

test("parts in separate processes", async (t) => {
  const data = join(root, "parts");
  const sites = [new Site(t, { data, part: "0/2" }), new Site(t, { data, part: "1/2" })] as const;
  const [first, second] = sites;
  const either = (at: number): Site => sites[at % 2]!;
  await second.url();
  const owner = await first.signUp("owner");
  const tenant = await second.found(owner, "home");

  await t.test("one address gives one user, and its hook runs once", async () => {
    const email = "twin@example.org";
    const answers = await atOnce(20, (at) =>
      either(at).succeed("auth/sign-up/email", { name: "Twin", email, password }),
    );
    const shapes = new Set(answers.map(({ body }) => Object.keys(body.user).join()));
    assert.equal(shapes.size, 1, "no answer tells that the address was taken");
    assert.deepEqual([(await first.records("user")).length, (await first.records("account")).length], [2, 2]);
    const greeted = await atOnce(2, (at) => either(at).succeed("greeted"));
    assert.deepEqual(greeted.flatMap(({ body }) => body).sort(), [owner.email, email]);
  });

  await t.test("a reset token, a magic link and an invitation work once", async () => {
    const guest = await first.signUp("once");
    await first.succeed("auth/request-password-reset", { email: guest.email });
    const [, token] = await first.until(/reset for once\S+ (\S+)\./);
    const resets = await atOnce(10, (at) => either(at).ask("auth/reset-password", { token, newPassword: password }));
    assert.deepEqual(resets.map(({ status }) => status).sort(), [200, ...Array(9).fill(400)]);
    const invitationId = await first.invite(owner, tenant, guest.email);
    const joins = await atOnce(10, (at) =>
      either(at).ask("auth/organization/accept-invitation", { invitationId }, guest),
    );
    assert.deepEqual(joins.map(({ status }) => status).sort(), [200, ...Array(9).fill(400)]);
    await first.succeed("auth/sign-in/magic-link", { email: guest.email });
    const [, link] = await first.until(/link for once\S+ (\S+)\./);
    const visits = await atOnce(10, (at) => either(at).ask(`auth/magic-link/verify?token=${link}`));
    assert.equal(visits.filter(({ cookie }) => cookie !== "").length, 1);
  });

  await t.test("twenty guests join at once, and a revocation in one process acts at once in the other", async () => {
    const guests = await atOnce(20, (at) => either(at).signUp(`guest${at}`));
    const invitations = await atOnce(20, (at) => either(at).invite(owner, tenant, guests[at]!.email));
    await atOnce(20, (at) => either(at).join(guests[at]!, invitations[at]!));
    for (const [at, guest] of guests.slice(0, 4).entries()) {
      assert.ok(await either(at).admits(guest, tenant));
      const removal = { organizationId: tenant, memberIdOrEmail: guest.email };
      if (at < 2) await either(at + 1).succeed("auth/sign-out", {}, guest);
      else await either(at + 1).succeed("auth/organization/remove-member", removal, owner);
      assert.equal(await either(at).admits(guest, tenant), false);
    }
  });
});

test("a take-over fails no sign-up and no founding", async (t) => {
  const options = { data: join(root, "take-over"), http: `127.0.0.1:${await freePort()}`, takeOver: true };
  const old = new Site(t, options);
  await old.url();
  const next = new Site(t, options);
  let count = 0;
  await atOnce(3, async () => {
    while (old.exit === undefined && next.exit === undefined) {
      count++;
      const name = `name${count}`;
      const owner = await old.signUp(name);
      assert.ok(await old.admits(owner, await old.found(owner, name)));
    }
  });
  assert.equal((await next.records("member")).length, count);
});

test("with the log in PostgreSQL, a standby admits those whom the killed node has admitted", async (t) => {
  const postgres = await PostgresServer.create();
  t.after(() => postgres.remove());
  const options = { log: `${postgres.url}?copies=1`, waitForDirectoryMs: "2 min" };
  const first = new Site(t, options);
  const owner = await first.signUp("owner");
  const standby = new Site(t, options);
  const tenant = await first.found(owner, "home");
  const guest = await first.signUp("guest");
  await first.join(guest, await first.invite(owner, tenant, guest.email));
  await first.succeed("auth/sign-out", {}, owner);
  await first.kill("SIGKILL");
  assert.deepEqual([await standby.admits(guest, tenant), await standby.admits(owner, tenant)], [true, false]);
  assert.ok(await standby.admits(guest, await standby.found(guest, "second")));
  await standby.kill("SIGTERM");
});

test("a restored backup has the logins of its time", async (t) => {
  const [data, backup, restored] = [join(root, "original"), join(root, "backup"), join(root, "restored")];
  const original = new Site(t, { data });
  const owner = await original.signUp("owner");
  const tenant = await original.found(owner, "home");
  maceken("backup", data, backup);
  const late = await original.signUp("late");
  await original.join(late, await original.invite(owner, tenant, late.email));
  await original.kill("SIGTERM");
  maceken("restore", backup, restored, "--parts", "2");
  const site = new Site(t, { data: restored, parts: 2 });
  assert.deepEqual([await site.admits(owner, tenant), await site.admits(late, tenant)], [true, false]);
  await site.signUp("owner");
  await site.signUp("late");
  assert.equal((await site.records("user")).length, 2);
});

function filesWith(directory: string, text: string): string[] {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" }).map((name) => join(directory, name));
  return paths.filter(
    (path) => statSync(path, { throwIfNoEntry: false })?.isFile() && readFileSync(path).includes(text),
  );
}

for (const awakeMemoryBytes of ["256 MB", "1 MB"])
  test(`no file names an erased user or tenant after a purge, with ${awakeMemoryBytes} for awake keys`, async (t) => {
    const data = join(root, `purge-${parseInt(awakeMemoryBytes, 10)}`);
    const site = new Site(t, { data, awakeMemoryBytes });
    const owner = await site.signUp("owner");
    const leaver = await site.signUp("x-leaver");
    const [joined, invited, closed] = await Promise.all(["a", "b", "x-closed"].map((name) => site.found(owner, name)));
    await site.join(leaver, await site.invite(owner, joined!, leaver.email));
    await site.invite(owner, invited!, leaver.email);
    await site.invite(owner, closed!, "x-stranger@example.org");
    await site.succeed("auth/request-password-reset", { email: leaver.email });
    await site.succeed("auth/sign-in/magic-link", { email: leaver.email });
    const { id } = (await site.succeed("auth/get-session", undefined, leaver)).body.user;
    const secrets = ["leaver", "x-closed", "stranger", id, id.toLowerCase()];
    for (const secret of secrets) assert.notDeepEqual(filesWith(data, secret), [], secret);
    // Their records push the others out of a small memory.
    await atOnce(150, (at) => site.signUp(`other${at}`));
    await site.succeed("auth/delete-user", { password }, leaver);
    await site.succeed("auth/organization/delete", { organizationId: closed }, owner);
    maceken("purge", data);
    for (const secret of secrets) assert.deepEqual(filesWith(data, secret), [], secret);
    assert.ok(await site.admits(owner, joined!));
  });
