// Tests the real server, on a free port and with a temporary data directory.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

const data = mkdtempSync(join(tmpdir(), "product-"));
Object.assign(process.env, { DATA: data, HOST: "127.0.0.1", PORT: "0", ADMIN_PORT: "" });
const { node } = await import("./server.ts");
after(async () => {
  await node.stop();
  rmSync(data, { recursive: true });
});

async function post(path: string, body: unknown, cookie = "") {
  const request = { method: "POST", headers: { "content-type": "application/json", cookie }, body: JSON.stringify(body) };
  const response = await fetch(`http://127.0.0.1:${node.address.http!.port}${path}`, request);
  return { status: response.status, body: await response.json(), cookie: response.headers.get("set-cookie")?.split(";")[0] };
}

test("a login reaches only its own organisation, with the rights of its role", async () => {
  const account = { org: "acme", email: "ann@example.com", password: "correct horse" };
  const ann = await post("/auth/signup", account);
  const stranger = await post("/auth/signup", { ...account, org: "other" });
  const invitation = await post("/auth/invite", { email: "ben@example.com" }, ann.cookie);
  const ben = await post("/auth/join", { ...invitation.body, password: "battery staple" });
  assert.equal((await post("/auth/login", { ...account, password: "wrong horse" })).status, 409);

  const path = "/api/orgs/acme/members/ben%40example.com";
  assert.equal((await post(`${path}/remove`, [])).status, 401);
  assert.equal((await post(`${path}/remove`, [], stranger.cookie)).status, 403);
  assert.equal((await post(`${path}/remove`, [], ben.cookie)).status, 403);
  assert.equal((await post(`${path}/attempt`, [], ann.cookie)).status, 403);
  assert.equal((await post(`${path}/remove`, [], ann.cookie)).status, 200);
  assert.equal((await post("/auth/me", {}, ben.cookie)).body, null);
});
