/** Runs the server of the product template, whose folder is the argument, with commands that fill it and time its `authenticate`. */
import assert from "node:assert/strict";
import { createHash, createHmac } from "node:crypto";
import { pathToFileURL } from "node:url";
import type { Client } from "maceken";
import { type Logins, macekenAdapter } from "maceken/better-auth";
import { obey } from "../lib/obey.ts";

type Batch = Parameters<Logins["write"]>[0];

export interface Requests {
  readonly users: number;
  /** So many users, spread evenly over all, take turns. */
  readonly active: number;
  readonly count: number;
  /** Each request has other cookies, so nothing is remembered. */
  readonly isFirst?: boolean;
}

// The server parses the remaining arguments as its own.
const project = process.argv.pop()!;
process.chdir(project);
const { node } = await import(pathToFileURL("server.ts").href);
const { createLogin } = await import(pathToFileURL("login.ts").href);
const secret = process.env["LOGIN_SECRET"]!;
const siteUrl = process.env["SITE_URL"]!;
const usersPerTenant = 10;
const usersPerBatch = 50;
const { auth, authenticate } = await createLogin(() => node, siteUrl, secret);
const { adapter, authCookies } = await auth.$context;

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

function idOf(kind: string, user: number): string {
  const number = kind === "organization" ? Math.floor(user / usersPerTenant) : user;
  return createHash("md5").update(`${kind} ${number}`).digest("hex");
}

/** What signing up, signing in and joining leave behind, by model. */
function recordsOf(user: number): Record<string, object> {
  const userId = idOf("user", user);
  const updatedAt = new Date();
  const expiresAt = new Date(Date.now() + 7 * 86_400_000);
  const userAgent =
    "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36";
  return {
    ...(user % usersPerTenant === 0 && { organization: { name: `Tenant ${user}`, slug: `tenant-${user}` } }),
    user: { name: `User ${user}`, email: `user${user}@example.org`, emailVerified: true },
    account: { userId, accountId: userId, providerId: "credential", password: userId.repeat(5), updatedAt },
    session: { userId, token: idOf("token", user), expiresAt, updatedAt, ipAddress: "192.0.2.1", userAgent },
    member: { userId, organizationId: idOf("organization", user), role: "admin" },
  };
}

/** Collects the adapter's writes, and commits those of many users together. Real sign-ups would hash passwords for hours. */
async function fill(users: number): Promise<void> {
  const store: Client<Logins> = node.client("logins")("main");
  const writes: Batch[] = [];
  const collector = macekenAdapter(() => ({
    read: store.read,
    unchanged: store.unchanged,
    async write(batch) {
      writes.push(batch);
      return { records: [], count: 1 };
    },
  }))(auth.options);
  for (let user: number = await adapter.count({ model: "user" }); user < users; user++) {
    for (const [model, fields] of Object.entries(recordsOf(user)))
      await collector.create({
        model,
        data: { id: idOf(model, user), createdAt: new Date(), ...fields },
        forceAllowId: true,
      });
    if ((user + 1) % usersPerBatch !== 0 && user + 1 < users) continue;
    const batches = writes.splice(0);
    await store.write({ ...batches[0]!, steps: batches.flatMap(({ steps }) => steps) });
  }
  assert.equal(await adapter.count({ model: "member" }), users);
}

function callOf(user: number, otherCookie: string): () => Promise<void> {
  const token = idOf("token", user);
  const signed = encodeURIComponent(`${token}.${createHmac("sha256", secret).update(token).digest("base64")}`);
  const request = new Request(siteUrl, {
    headers: { cookie: `${authCookies.sessionToken.name}=${signed}${otherCookie}` },
  });
  const asked = { params: { org: idOf("organization", user) }, kind: "orgs", message: "items" };
  const id = idOf("user", user);
  return async () => assert.equal((await authenticate(request, asked))?.id, id);
}

/** Returns the processor time of one `authenticate`, in all threads. */
async function measure({ users, active, count, isFirst }: Requests): Promise<number> {
  const calls = Array.from({ length: active }, (_, at) =>
    isFirst
      ? callOf(Math.floor(Math.random() * users), `; visit=${Math.random()}`)
      : callOf(Math.floor((at * users) / active), ""),
  );
  if (!isFirst) for (const call of calls) await call();
  let spentMs = 0;
  for (let done = 0; done < count; done += active) {
    // Writes make later checks load records, so some happen in between.
    const token = { identifier: String(Math.random()), value: "", expiresAt: new Date() };
    await adapter.create({ model: "verification", data: token });
    const beganMs = cpuMs();
    for (const call of calls) await call();
    spentMs += cpuMs() - beganMs;
  }
  return spentMs / count;
}

obey({ fill, measure, exit: () => node.stop() });
