/** For the tests of commands on kinds and lists: a help desk whose tickets can have every kind of waiting work, and its node as processes. */
import assert from "node:assert/strict";
import { Folder, type Started } from "../lib/harness.ts";
import { postAndRead, type HttpAnswer } from "../lib/post.ts";

/** `row`: the expression for a row of the global list. */
export function deskApp(version = 1, row = "t.title"): string {
  return `import { app, effect, list, ref, Service, type Messages } from "maceken";
const effects = { mail: effect((_, text: string) => new Promise<string>(() => text)) };
export class Org extends Service {
  static readonly messages: Messages<Org> = { signUp: { creates: true }, open: true, count: { readOnly: true }, leave: true };
  last = 0;
  constructor(readonly org: string) { super(); }
  signUp() {}
  async open(count: number, title: string) {
    while (this.last < count) await ref(Ticket, this.org, String(++this.last)).create(title, this.last);
    return title;
  }
  count() { return Ticket.lists.byStatus("open").count(); }
  leave() { this.turn.erase(); return "left"; }
}
export class Ticket extends Service<typeof effects> {
  static readonly messages: Messages<Ticket> = {
    create: { creates: true }, close: true, busy: true, quote: true, wait: true, remind: true,
    whenClosed: { guard: (t) => t.status === "closed", otherwise: "defer" },
  };
  static readonly lists = {
    byStatus: list((t: Ticket) => ({ group: [t.status], order: t.rank, row: { id: t.id, title: t.title } })),
    everywhere: list((t: Ticket) => ({ group: [t.status], row: ${row} }), { global: true }),
  };
  status = "open";
  title = "";
  rank = 0;
  constructor(readonly org: string, readonly id: string) { super(); }
  create(title: string, rank: number) { this.title = title; this.rank = rank; }
  close() { this.status = "closed"; }
  quote(times: number) { return this.title.repeat(times); }
  whenClosed(_text: string) {}
  async wait(text: string) { await this.turn.sleep("1 d"); return text; }
  remind(text: string) { this.turn.schedule(this.explode, "1 d", text); }
  busy() {
    this.turn.schedule(this.explode, "1 d", this.title);
    this.turn.schedule(this.explode, 0, this.title);
    void this.turn.outside("mail", this.title);
    void ref(Ticket, this.org, this.id).wait(this.title);
    void ref(Ticket, this.org, this.id).whenClosed(this.title);
  }
  private explode(title: string) { throw new Error(title); }
}
export class Reports extends Service {
  static readonly messages: Messages<Reports> = { count: { readOnly: true } };
  count() { return Ticket.lists.everywhere("open").count(); }
}
export class Note extends Service {
  static readonly messages: Messages<Note> = { write: true, erase: true };
  text = "";
  write(text: string) { return (this.text = text); }
  erase() { this.turn.erase(); }
}
export default app({ version: ${version} })
  .service("reports", () => new Reports())
  .keyed("orgs/:org", Org)
  .keyed("orgs/:org/tickets/:id", Ticket)
  .keyed("notes/:key", Note, { wasUnnamed: true }).http({ exactPaths: false })
  .outside(effects);
`;
}

export class Desk extends Folder {
  #node: Started | undefined;
  #url = "";
  /** Whether the next start puts keys to sleep whenever the node is idle. */
  sleeps = false;

  constructor() {
    super();
    this.write("desk.ts", deskApp());
  }

  async up(data: string, ...more: string[]): Promise<void> {
    const file = more[0]?.endsWith(".ts") ? more.shift()! : "desk.ts";
    const place = more.includes("--log") ? [] : ["--data", data];
    // The full audit, which is the default in tests, reads the whole heap after each turn.
    this.#node = this.start(
      ["run", file, "--name", "desk", ...place, "--http", "0", "--audit", "off", ...more],
      this.sleeps ? { NODE_ENV: "development" } : {},
    );
    this.#url = await this.#node.url();
  }

  /** Returns the node's notes. */
  async down(): Promise<string> {
    const { code, stderr } = await this.#node!.kill("SIGTERM");
    assert.equal(code, 0, stderr);
    return stderr;
  }

  post(path: string, args: unknown[] = [], key?: string): Promise<HttpAnswer> {
    const encoded = path.split("/").map(encodeURIComponent).join("/");
    return postAndRead(this.#url + encoded, args, key === undefined ? {} : { "idempotency-key": key });
  }

  /** Makes an organisation with the tickets 1 to `count`. */
  async fill(org: string, count: number, title: string): Promise<void> {
    await this.post(`/orgs/${org}/signUp`);
    assert.equal((await this.post(`/orgs/${org}/open`, [count, title])).status, 200);
  }

  async metrics(): Promise<string> {
    return (await fetch(`${this.#url}/metrics`)).text();
  }

  /** The output of a command that must succeed. */
  async text(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await (args[0] === "upgrade" ? this.run(...args) : this.ask(...args));
    assert.equal(code, 0, stderr);
    return stdout;
  }

  async json(...args: string[]): Promise<any> {
    return JSON.parse(await this.text(...args, "--json"));
  }
}
