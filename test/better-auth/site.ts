/** Starts server.ts as a process with the published bundle, and acts as its users. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import type { TestContext } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { Started } from "../lib/started.ts";

export interface Visitor {
  readonly email: string;
  readonly cookie: string;
}

export interface SiteAnswer {
  readonly status: number;
  readonly body: any;
  readonly cookie: string;
}

export const password = "a long password";

export function maceken(...args: string[]): void {
  execFileSync(process.execPath, ["bin/maceken.js", ...args], { cwd: repository, stdio: "pipe" });
}

export class Site extends Started {
  constructor(t: TestContext, options: object) {
    const args = ["--import", "maceken/register", "test/better-auth/server.ts", JSON.stringify(options)];
    super(spawn(process.execPath, args, { cwd: repository, env: { ...process.env, BETTER_AUTH_TELEMETRY: "0" } }));
    t.after(() => this.kill("SIGKILL"));
  }

  async ask(path: string, body?: object, visitor?: Visitor): Promise<SiteAnswer> {
    const headers = { origin: "http://127.0.0.1", cookie: visitor?.cookie ?? "", "content-type": "application/json" };
    const content = body && { method: "POST", body: JSON.stringify(body) };
    const response = await fetch(`${await this.url()}/${path}`, { headers, redirect: "manual", ...content });
    const cookie = response.headers.getSetCookie()[0]?.split(";")[0] ?? "";
    return { status: response.status, body: JSON.parse((await response.text()) || "null"), cookie };
  }

  async succeed(path: string, body?: object, visitor?: Visitor): Promise<SiteAnswer> {
    const answer = await this.ask(path, body, visitor);
    assert.equal(answer.status, 200, `${path}: ${JSON.stringify(answer.body)}\n${this.stderr.slice(-3_000)}`);
    return answer;
  }

  async records(model: string): Promise<Record<string, string>[]> {
    return (await this.succeed(`records/${model}`)).body;
  }

  async signUp(name: string): Promise<Visitor> {
    const email = `${name}@example.org`;
    await this.succeed("auth/sign-up/email", { name, email, password });
    return { email, cookie: (await this.succeed("auth/sign-in/email", { email, password })).cookie };
  }

  /** Returns the tenant's ID. */
  async found(owner: Visitor, name: string): Promise<string> {
    return (await this.succeed("auth/organization/create", { name, slug: name }, owner)).body.id;
  }

  /** Returns the invitation's ID. */
  async invite(owner: Visitor, organizationId: string, email: string): Promise<string> {
    return (await this.succeed("auth/organization/invite-member", { organizationId, email, role: "member" }, owner))
      .body.id;
  }

  async join(guest: Visitor, invitationId: string): Promise<void> {
    await this.succeed("auth/organization/accept-invitation", { invitationId }, guest);
  }

  /** Also asserts that the tenant's key was created exactly once. */
  async admits(visitor: Visitor, tenant: string): Promise<boolean> {
    const { status, body } = await this.ask(`tenants/${tenant}/creations`, undefined, visitor);
    if (status === 401) return false;
    assert.deepEqual([status, body], [200, 1]);
    return true;
  }
}
