// Tests the real server, on a free port and with a temporary data directory.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import "./build.ts";

const data = mkdtempSync(join(tmpdir(), "product-"));
const origin = "https://localhost";
const mailProvider = createServer((_request, response) => response.end()).listen(0, "127.0.0.1").unref();
await once(mailProvider, "listening");
const MAIL_URL = `http://127.0.0.1:${(mailProvider.address() as AddressInfo).port}`;
Object.assign(process.env, { DATA: data, HOST: "127.0.0.1", PORT: "0", ADMIN_PORT: "", MAIL_URL });
Object.assign(process.env, { SITE_URL: origin, LOGIN_SECRET: crypto.randomUUID() });
const { login, node } = await import("./server.ts");
after(async () => {
  await node.stop();
  rmSync(data, { recursive: true });
});

const url = `http://127.0.0.1:${node.address.http!.port}`;

async function post(path: string, body: unknown, cookie = "") {
  const headers = { "content-type": "application/json", origin, cookie };
  const response = await fetch(url + path, { method: "POST", headers, body: JSON.stringify(body) });
  return { status: response.status, body: await response.json(), cookie: response.headers.get("set-cookie")?.split(";")[0] };
}

/** Makes a confirmed account without a mail, and returns the cookie of a login. */
async function newUser(name: string) {
  const account = { name, email: `${name}@example.com`, password: "correct horse battery" };
  const { user } = await login.auth.api.signUpEmail({ body: account });
  await (await login.auth.$context).internalAdapter.updateUser(user.id, { emailVerified: true });
  return (await post("/auth/sign-in/email", account)).cookie;
}

test("a login reaches only its own organisations, with the rights of its role", async () => {
  const ann = await newUser("ann");
  const ben = await newUser("ben");
  const organizationId = (await post("/auth/organization/create", { name: "Acme", slug: "acme" }, ann)).body.id;
  // Replace this with a message of your product that only admins may send.
  const tryAs = async (cookie?: string) => (await post(`/api/orgs/${organizationId}/add`, ["Drill"], cookie)).status;
  assert.deepEqual([await tryAs(), await tryAs(ben), await tryAs(ann)], [401, 403, 200]);

  const invitation = await post("/auth/organization/invite-member", { organizationId, email: "ben@example.com", role: "member" }, ann);
  const { member } = (await post("/auth/organization/accept-invitation", { invitationId: invitation.body.id }, ben)).body;
  assert.equal(await tryAs(ben), 403);
  await post("/auth/organization/update-member-role", { organizationId, memberId: member.id, role: "admin" }, ann);
  assert.equal(await tryAs(ben), 200);

  // The two admins leave at the same moment, but one has to stay.
  await Promise.all([ann, ben].map((cookie) => post("/auth/organization/leave", { organizationId }, cookie)));
  assert.deepEqual([await tryAs(ann), await tryAs(ben)].sort(), [200, 403]);
});
