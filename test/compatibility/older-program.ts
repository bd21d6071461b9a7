/** A program with all that `defaults` and the old spellings have stored differently, before and after the upgrade steps. */

export type OlderDefaults = undefined | "0.6" | "0.7" | "0.8";

const services = (
  isUpgraded: boolean,
): string => `import { app, effect, list, ref, Rejection, select, Service } from "maceken";
const mail = effect(async (_, number) => ${isUpgraded ? "number" : "new Promise(() => {})"}, { ${isUpgraded ? "rate: { count: 1, per: 20 }" : "spacingMs: 20"} });

export class Cart extends Service {
  static messages = { add: true, total: { readOnly: true }, sort: true, promise: true, promised: { readOnly: true }, settle: true };
  count = 0;
  promises = new Map();
  add(amount) { return (this.count += amount); }
  total() { return this.count; }
  sort() { return "cart"; }
  promise(id) {
    this.promises.set(id, this.turn.${isUpgraded ? "event" : "deferReply"}());
    return this.promises.get(id);
  }
  promised() { return this.promises.size; }
  settle() {
    this.promises.get("kept").resolve("kept");
    this.promises.get("broken")?.reject(new Rejection("broken"));
  }
}

export class GiftCart extends Cart {
  static messages = { ...Cart.messages, wrap: true };
  sort() { return "gift"; }
  wrap() { return "wrapped"; }
}

export class Wishes extends Service {
  static messages = { add: true, sort: true, share: true };
  count = 0;
  add(amount) { return (this.count += amount); }
  sort() { return "wishes"; }
  share() { return "shared"; }
}

export class Note extends Service {
  static messages = { write: { creates: true } };
  static lists = {
    byText: list(({ id, text }) => ({ order: id, text, row: id })),
    byId: list(({ id }) => ({ order: id, row: id })),
  };
  id;
  text = "";
  constructor(_team, id) { super(); this.id = id; }
  write(text) {
    const before = this.text;
    this.text = text;
    return before;
  }
}

export class Team extends Service {
  static messages = { open: { creates: true }, review: true, goOn: true, reviewed: { readOnly: true }, find: { readOnly: true } };
  seen = [];
  afterBreak = this.turn.event();
  open() {}
  review() { void this.readAll(); }
  async readAll() {
    for await (const ids of Note.lists.byId().pages({ limit: 1 })) {
      this.seen.push(...ids);
      await this.afterBreak;
    }
    this.seen.push("end");
  }
  goOn() { this.afterBreak.resolve(); }
  reviewed() { return this.seen; }
  find(search) { return select(Note.lists.byText(), { search }).page().rows; }
}

export class Desk extends Service {
  static messages = { begin: true, stop: true, release: true, look: { readOnly: true }, ticked: { readOnly: true } };
  gates = new Map();
  done = [];
  ticks = 0;
  job;
  restarted() {
    this.turn.every(this.tick, { cron: "0 3 1 7 *", name: "yearly" });
  }
  tick() { this.ticks++; }
  ticked() { return this.ticks; }
  begin() {
    this.turn.every(this.tick, { periodMs: 200, name: "often" });
    for (const number of [1, 2, 3]) void this.send(number);
    for (const key of ["first", "second"]) void this.askDepot(key);
    void this.buy();
    this.job = this.join();
  }
  stop() { this.turn.cancel(this.job); }
  release() {
    for (const gate of this.gates.values()) gate.resolve();
    this.gates.clear();
  }
  look() { return { waiting: [...this.gates.keys()].sort(), done: this.done.toSorted() }; }
  note(what) { this.done.push(what); }
  gate(name) { return this.gates.set(name, this.turn.event()).get(name); }
  async send(number) { this.note("mail " + (await this.turn.outside("mail", number))); }
  async askDepot(key) { this.note(key + " " + (await ref("depot", key).promise("kept"))); }
  async buy() {
    try { await this.compensate(); } catch (error) { this.note(error.message); }
  }
  async compensate() {
    try {
      throw new Rejection("sold out");
    } catch (error) {
      this.note("refund asked");
      await this.gate("refund");
      this.note("refund paid");
      throw error;
    }
  }
  async join() {
    try {
      const results = await Promise.allSettled([this.cleanUp(), this.nap()]);
      this.note("join " + results.map(({ status }) => status));
    } catch (error) {
      this.note("join " + error.code);
    }
  }
  async nap() { await this.turn.sleep("90 d"); }
  async cleanUp() {
    try { await this.turn.sleep("90 d"); } finally { await this.gate("clean-up"); }
  }
}
`;

/** For 0.9.0. Its factory makes keys of three classes, and its effect hangs. */
export const factoryProgram = (defaults: OlderDefaults): string => `${services(false)}
const classOf = (key) => (key.startsWith("gift") ? GiftCart : key.startsWith("wishes") ? Wishes : Cart);
export default app({ version: 1, defaults: ${JSON.stringify(defaults)} })
  .service("desk", () => new Desk())
  .keyed((key) => new (classOf(key))(), { sleep: true })
  .keyed("teams/:team", Team)
  .keyed("teams/:team/notes/:id", Note, { needsOwner: false })
  .outside({ mail });
`;

export const upgradedProgram = `${services(true)}
export default app({ version: 2 })
  .service("desk", () => new Desk())
  .keyed("carts/:customer", Cart, { wasUnnamed: true })
  .keyed("teams/:team", Team)
  .keyed("teams/:team/notes/:id", Note)
  .outside({ mail })
  .http({ exactPaths: false });
`;
