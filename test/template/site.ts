/** The real server of a project from the product template, its mails, and visitors who use it over HTTP. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { userEnvironment } from "../docs/product-project.ts";
import { Started } from "../lib/started.ts";
import { until } from "../lib/until.ts";

export const password = "correct horse battery";
export const serverCommand: readonly string[] = ["--import", "maceken/register", "server.ts"];
export const maceken = "node_modules/maceken/dist/bundle/maceken.js";

const sites: Site[] = [];
/** Stands for the mail provider. It adds each mail to the output of the site that the path names. */
const provider = createServer(async (request, response) => {
  const body = await text(request).catch(() => "");
  // The projects of earlier releases post a form.
  const mail = new URLSearchParams(body.startsWith("{") ? JSON.parse(body) : body);
  const { server } = sites[Number(request.url!.slice(1))]!;
  if (server) server.stdout += `Mail to ${mail.get("to")}: [${mail.get("subject")}] ${mail.get("text")}\n`;
  response.end();
});
await once(provider.listen(0, "127.0.0.1").unref(), "listening");

export class Site {
  readonly project: string;
  /** Where the server listens. */
  readonly localUrl: string;
  /** What users open. Visitors send their requests to `localUrl`, as a proxy would. */
  readonly url: string;
  readonly env: NodeJS.ProcessEnv;
  server!: Started;
  readonly #processes: Started[] = [];

  constructor(project: string, port: number, url = "https://localhost") {
    this.project = project;
    this.localUrl = `http://127.0.0.1:${port}`;
    this.url = url;
    const MAIL_URL = `http://127.0.0.1:${(provider.address() as AddressInfo).port}/${sites.push(this) - 1}`;
    this.env = { PORT: String(port), SITE_URL: url, LOGIN_SECRET: crypto.randomUUID(), MAIL_URL };
  }

  run(args: readonly string[], env: NodeJS.ProcessEnv = {}): Started {
    const options = { cwd: this.project, env: { ...userEnvironment, ...this.env, ...env } };
    this.#processes.push(new Started(spawn(process.execPath, args, options)));
    return this.#processes.at(-1)!;
  }

  /** Returns the output. */
  async succeed(args: readonly string[], env?: NodeJS.ProcessEnv): Promise<string> {
    const { code, stdout, stderr } = await this.run(args, env).ended;
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  }

  async start(env?: NodeJS.ProcessEnv, flags: readonly string[] = []): Promise<void> {
    this.server = this.run([...serverCommand, ...flags], env);
    await this.server.until(/Open http/);
  }

  async takeOver(env?: NodeJS.ProcessEnv, flags: readonly string[] = []): Promise<void> {
    const old = this.server;
    await this.start(env, flags);
    assert.equal((await old.ended).code, 0, old.stderr);
  }

  async stop(): Promise<void> {
    await Promise.all(
      this.#processes.map((each) => each.kill(each.child.spawnargs[1] === "dev.js" ? "SIGTERM" : "SIGKILL")),
    );
  }

  /** Returns the link in the mail with these words that `action` causes. */
  async mailedLink(to: string, words: string, action: () => Promise<unknown>): Promise<string> {
    const start = this.server.stdout.length;
    await action();
    const find = (): string | undefined =>
      this.server.stdout
        .slice(start)
        .split("\n")
        .find((line) => line.startsWith(`Mail to ${to}: `) && line.includes(words));
    await until(`a mail to ${to}`, find, () => this.server.stdout + this.server.stderr);
    return /http\S+$/.exec(find()!)![0];
  }

  /** The bytes of all files in the data directory. */
  stored(): Buffer {
    const data = join(this.project, "data");
    const files = readdirSync(data, { recursive: true, encoding: "utf8" }).map((name) => join(data, name));
    return Buffer.concat(files.filter((file) => statSync(file).isFile()).map((file) => readFileSync(file)));
  }

  /** A new user, who has confirmed their address and logged in. */
  async user(name: string): Promise<Visitor> {
    const visitor = new Visitor(this, name);
    await visitor.ok("/auth/sign-up/finish", { token: await visitor.signUpToken(), name, newPassword: password });
    return visitor;
  }
}

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly body: any;
}

let requests = 0;

export class Visitor {
  readonly email: string;
  cookie = "";
  readonly #site: Site;

  constructor(site: Site, name: string) {
    this.#site = site;
    this.email = `${name}@example.com`;
  }

  /** A POST if there is a body. Each request names another client in X-Forwarded-For, so that only tests of the rate limit meet it. */
  async ask(path: string, body?: unknown, more: Readonly<Record<string, string>> = {}): Promise<Answer> {
    const { url, localUrl } = this.#site;
    requests++;
    const client = `192.0.2.${requests % 250}`;
    const response = await fetch(localUrl + path.replace(url, ""), {
      ...(body !== undefined && { method: "POST", body: JSON.stringify(body) }),
      headers: {
        "content-type": "application/json",
        origin: url,
        cookie: this.cookie,
        "x-forwarded-for": client,
        ...more,
      },
      redirect: "manual",
    });
    const { status, headers } = response;
    // A cookie that the server deletes is kept, so that tests see whether its session has ended.
    this.cookie = /^[^=]*session(?:_token)?=[^;]+/m.exec(headers.getSetCookie().join("\n"))?.[0] ?? this.cookie;
    return { status, headers, body: await response.json().catch(() => undefined) };
  }

  async status(...args: Parameters<Visitor["ask"]>): Promise<number> {
    return (await this.ask(...args)).status;
  }

  /** Returns the body. */
  async ok(...args: Parameters<Visitor["ask"]>): Promise<any> {
    const { status, body } = await this.ask(...args);
    assert.equal(status, 200, `${args[0]}: ${JSON.stringify(body)}\n${this.#site.server.stderr}`);
    return body;
  }

  /** Returns the token in the link of the next mail that `action` causes. */
  async mailedToken(action: () => Promise<unknown>): Promise<string> {
    return (await this.#site.mailedLink(this.email, "?link=", action)).split("?link=")[1]!;
  }

  signUpToken(): Promise<string> {
    return this.mailedToken(() => this.ok("/auth/sign-up/start", { email: this.email }));
  }

  async resetToken(): Promise<string> {
    const { email } = this;
    const ask = (): Promise<unknown> => this.ok("/auth/request-password-reset", { email, redirectTo: "/" });
    return /reset-password\/(\w+)/.exec(await this.#site.mailedLink(email, "reset-password", ask))![1]!;
  }

  async id(): Promise<string> {
    return (await this.ok("/auth/get-session")).user.id;
  }

  logIn(given = password): Promise<Answer> {
    return this.ask("/auth/sign-in/email", { email: this.email, password: given });
  }

  /** Returns the ID of the new organisation. */
  async found(name = "Acme"): Promise<string> {
    return (await this.ok("/auth/organization/create", { name, slug: crypto.randomUUID() })).id;
  }

  /** Returns the ID of the invitation. */
  async invite(organizationId: string, { email }: Visitor, role = "member"): Promise<string> {
    return (await this.ok("/auth/organization/invite-member", { organizationId, email, role })).id;
  }

  /** Returns the ID of the new membership. */
  async admit(org: string, guest: Visitor, role?: string): Promise<string> {
    const invitationId = await this.invite(org, guest, role);
    return (await guest.ok("/auth/organization/accept-invitation", { invitationId })).member.id;
  }
}
