/**
 * Apps with an ordinary race, each with its corrected twin, and correct apps that are not serializable to the letter.
 * In the text of a module, `«racy¦corrected»` is where the twins differ.
 */

export interface Twins {
  /** By node, its module without the import of maceken. The class `S` becomes the service with the node's name. */
  readonly modules: Readonly<Record<string, string>>;
  /** What the report on the racy one says; undefined if there is only a correct one. */
  readonly found?: RegExp;
}

const overlap = /violated: overlapping calls/;
const throws = /violated: no handler throws/;
const waits = /violated: everything pending finishes/;

const cards = `class S extends Service {
  static messages = { load: true, pay: true, refund: true };
  credit = new Map<string, number>();
  ledger: { who: string; cents: number }[] = [];
  load(who: string, cents: number) { this.credit.set(who, (this.credit.get(who) ?? 0) + cents); }
  pay(who: string, cents: number) {
    if ((this.credit.get(who) ?? 0) < cents) throw new Rejection("too little");
    this.load(who, -cents);
    this.ledger.push({ who, cents });
  }
  refund(who: string, cents: number) { this.load(who, cents); this.ledger.push({ who, cents: -cents }); }
}`;
const store = `class S extends Service {
  static messages = { get: true, set: true };
  values = new Map<string, number>();
  get(key: string): number { return this.values.get(key) ?? 0; }
  set(key: string, value: number) { this.values.set(key, value); }
}`;

export const twins: Readonly<Record<string, Twins>> = {
  "two bookings of one seat, corrected by a refund": {
    found: overlap,
    modules: {
      hall: `class S extends Service {
        static messages = { book: true };
        seats = new Map<string, string>();
        async book(seat: string, who: string) {
          if (this.seats.has(seat)) throw new Rejection("taken");
          await ref("cards/cards").pay(who, 12);
          «¦if (this.seats.has(seat)) { await ref("cards/cards").refund(who, 12); throw new Rejection("taken"); }»
          this.seats.set(seat, who);
        }
      }`,
      cards,
    },
  },
  "a lost update, corrected by exclusive": {
    found: overlap,
    modules: {
      front: `class S extends Service {
        static messages = { add: true };
        «¦static exclusive = true;»
        async add(key: string, by: number) {
          const old = await ref("store/store").get(key);
          await ref("store/store").set(key, old + by);
        }
      }`,
      store,
    },
  },
  "the last of ten places, with answers that are booleans": {
    found: overlap,
    modules: {
      course: `const places = 10;
      class S extends Service {
        static messages = { join: true };
        members = new Set<string>();
        async join(name: string): Promise<boolean> {
          if (this.members.size >= places) return false;
          await this.turn.sleep("1 s");
          «¦if (this.members.size >= places) return false;»
          this.members.add(name);
          return true;
        }
      }`,
    },
  },
  "an effect that charges twice, with an id from an answer and zod": {
    found: /runs of the effect charge: 2/,
    modules: {
      invoices: `import { z } from "zod";
      const effects = { charge: effect(async (_, cents: number): Promise<{ receipt: string }> => ({ receipt: "r" })) };
      class S extends Service {
        static messages = {
          open: { args: [z.object({ email: z.email(), cents: z.int().min(500), kind: z.enum(["card", "cash"]) })] },
          settle: { args: [z.string()] },
        };
        all = new Map();
        open(invoice) { const id = "inv-" + (this.all.size + 700); this.all.set(id, { ...invoice, state: "open" }); return id; }
        async settle(id) {
          const invoice = this.all.get(id);
          if (invoice?.state !== "open") return;
          «¦invoice.state = "settling";»
          try { invoice.receipt = (await this.turn.outside("charge", invoice.cents)).receipt.toUpperCase(); }
          catch (error) { invoice.state = "open"; throw error; }
          invoice.state = "settled";
        }
      }`,
    },
  },
  "an overdraft of a keyed service, with valibot and no types": {
    found: overlap,
    modules: {
      wallets: `import * as v from "valibot";
      const effects = { async screen([cents]: [number]): Promise<boolean> { return true; } };
      class S extends Service {
        static messages = { spend: { args: [v.object({ cents: v.pipe(v.number(), v.minValue(1)), on: v.picklist(["food", "rent"]) })] } };
        balance = 70;
        async spend({ cents }) {
          if (cents > this.balance) throw new Rejection("too little");
          if (!(await this.turn.outside("screen", cents))) throw new Rejection("suspicious");
          «¦if (cents > this.balance) throw new Rejection("too little");»
          this.balance -= cents;
        }
      }
      export default app({ version: 1 }).keyed("s/:owner", S, { wasUnnamed: true }).outside(effects);`,
    },
  },
  "a stale cache": {
    found: overlap,
    modules: {
      front: `class S extends Service {
        static messages = { price: true, change: true };
        cache = new Map<string, number>();
        changes = 0;
        hits = 0;
        async price(item: string) {
          if (this.cache.has(item)) { this.hits++; return this.cache.get(item); }
          const { changes } = this;
          const price = await ref("store/store").get(item);
          «¦if (changes === this.changes)» this.cache.set(item, price);
          return price;
        }
        async change(item: string, price: number) {
          this.changes++;
          this.cache.delete(item);
          await ref("store/store").set(item, price);
        }
      }`,
      store,
    },
  },
  "two users get one ticket number": {
    found: overlap,
    modules: {
      desk: `class S extends Service<{}, { id: string; role: "guest" | "clerk" }> {
        static messages = { draw: { from: "http" } };
        next = 1;
        async draw() {
          if (this.turn.sender.user!.role !== "guest") throw new Rejection("for guests");
          const number = this.next«¦++»;
          await this.turn.sleep(10);
          «this.next++;¦»
          return { number, for: this.turn.sender.user!.id };
        }
      }`,
    },
  },
  "an order is cancelled while it is shipped": {
    found: throws,
    modules: {
      orders: `interface Line { sku: "pen" | "ink"; count: number; note?: string }
      class S extends Service {
        static messages = { place: true, ship: true, cancel: true };
        orders = new Map<number, { lines: Line[]; state: string }>();
        lastId = 40;
        place(lines: readonly Line[]) { this.orders.set(++this.lastId, { lines: [...lines], state: "new" }); return this.lastId; }
        cancel(id: number) {
          if (this.orders.get(id)?.state !== "new"« && this.orders.get(id)?.state !== "packing"¦») throw new Rejection("too late");
          this.orders.delete(id);
        }
        async ship(id: number) {
          if (this.orders.get(id)?.state !== "new") throw new Rejection("nothing to ship");
          this.orders.get(id)!.state = "packing";
          await this.turn.sleep("1 h");
          this.orders.get(id)!.state = "shipped";
        }
      }`,
    },
  },
  "a lock that stays when an effect fails": {
    found: waits,
    modules: {
      printer: `const effects = { print: effect(async (_, text: string) => {}) };
      class S extends Service {
        static messages = { print: { guard: (printer) => !printer.busy, otherwise: "defer" } };
        busy = false;
        nights = 0;
        born() { this.turn.every(this.count, "1 d"); }
        count() { this.nights++; }
        async print(text: string) {
          this.busy = true;
          «await this.turn.outside("print", text); this.busy = false;¦try { await this.turn.outside("print", text); } finally { this.busy = false; }»
        }
      }`,
    },
  },
  "one place for two who wait": {
    found: waits,
    modules: {
      gate: `class S extends Service {
        static messages = { pass: true, open: true };
        waiting = [];
        async pass() { const event = this.turn.event(); «this.waiting = [event]¦this.waiting.push(event)»; await event; }
        open() { for (const event of this.waiting.splice(0)) event.resolve(true); }
      }`,
    },
  },
  "a lost update with continuations, corrected by trying again": {
    found: overlap,
    modules: {
      front: `class S extends Service {
        static messages = { bump: true };
        bump() { this.turn.when(ref("cell/cell").read(), this.write); }
        write({ value }) { this.turn.when(ref("cell/cell").swap(value, value + 1), this.done); }
        done({ value }) { if (!value) this.bump(); }
      }`,
      cell: `class S extends Service {
        static messages = { read: { from: "peers" }, swap: { from: "peers" } };
        value = 0;
        read() { return this.value; }
        swap(old: number, value: number) { «¦if (old !== this.value) return false;» this.value = value; return true; }
      }`,
    },
  },
  "a refusal puts back an old count": {
    found: overlap,
    modules: {
      shop: `class S extends Service {
        static messages = { buy: true };
        left = 5;
        async buy(who: string) {
          const before = this.left;
          if (before === 0) throw new Rejection("sold out");
          this.left--;
          try { await ref("cards/cards").pay(who, 3); } catch (error) { this.left = «before¦this.left + 1»; throw error; }
        }
      }`,
      cards,
    },
  },
  "two transfers that wait for each other's locks": {
    found: waits,
    modules: {
      locks: `class S extends Service {
        static messages = { transfer: true };
        held = new Map();
        moves = 0;
        async lock(name: string) {
          while (this.held.has(name)) { const free = this.turn.event(); this.held.get(name).push(free); await free; }
          this.held.set(name, []);
          await this.turn.sleep(1);
        }
        async transfer(from: string, to: string) {
          if (from === to) throw new Rejection("the same");
          const names = [from, to]«¦.sort()»;
          for (const name of names) await this.lock(name);
          this.moves++;
          for (const name of names) { for (const free of this.held.get(name)) free.resolve(true); this.held.delete(name); }
        }
      }`,
    },
  },
  "both see how many seats are left in the end": {
    modules: {
      seats: `const effects = { async charge([who]: [string]) {} };
      class S extends Service {
        static messages = { book: true };
        sold = 0;
        tickets = [];
        async book(who: string) {
          if (this.sold >= 3) throw new Rejection("full");
          this.sold++;
          try { await this.turn.within("5 s", this.turn.outside("charge", who)); } catch (error) { this.sold--; throw new Rejection("unpaid"); }
          this.tickets.push({ who, at: this.turn.now(), code: this.turn.random().toString(36) });
          return { sold: this.sold, left: 3 - this.sold };
        }
      }`,
    },
  },
  "ids, receipts and lists in different orders": {
    modules: {
      orders: `const effects = { label: effect(async (_, item: string) => \`label for \${item}\`) };
      class S extends Service {
        static messages = { place: true, list: true };
        orders = new Map();
        log: string[] = [];
        count = 0;
        async place(item: string) {
          const id = ++this.count;
          this.log.push("begun " + item);
          const label = await this.turn.outside("label", item);
          const receipt = await ref("till/till").ring(item);
          this.orders.set("order-" + id, { id, item, receipt, label, at: this.turn.now() });
          this.log.push(\`order \${id} has receipt \${receipt}\`);
          return { id, receipt, all: this.log };
        }
        list() { return this.log; }
      }`,
      till: `class S extends Service {
        static messages = { ring: true };
        items: string[] = [];
        ring(item: string) { return this.items.push(item); }
      }`,
    },
  },
  "callers who wait for a lock or for a job": {
    modules: {
      jobs: `class S extends Service {
        static messages = { acquire: { guard: (s) => !s.locked, otherwise: "defer" }, release: true, put: true, take: { guard: (s) => s.jobs.length > 0, otherwise: "defer" } };
        locked = false;
        jobs: string[] = [];
        acquire() { this.locked = true; }
        release() { this.locked = false; }
        put(job: string) { this.jobs.push(job); }
        take() { return this.jobs.shift(); }
      }`,
    },
  },
};

/** The whole text of one twin's module. */
export function moduleOf(node: string, text: string, twin: "racy" | "corrected"): string {
  const outside = text.includes("const effects") ? ".outside(effects)" : "";
  return [
    'import { app, effect, ref, Rejection, Service } from "maceken";',
    text.replaceAll(/«([^¦]*)¦([^»]*)»/g, twin === "racy" ? "$1" : "$2"),
    text.includes("export default")
      ? ""
      : `export default app({ version: 1 }).service("${node}", () => new S())${outside};`,
  ].join("\n");
}
