/** The files of two releases of a product. The second moves the monthly bill, grants each account a credit, and edits the payment. */
import { readFileSync } from "node:fs";

/** Version 2 bills some accounts this much earlier, and the others this much later. */
export const moveMs = 8_000;

const grantsCredit = `
  hasCredit = false;
  born() { this.upgraded(); }
  upgraded() {
    if (!this.hasCredit) this.turn.schedule(this.book, 0, "credit");
    this.hasCredit = true;
  }`;

const appOf = (version: number): string => `import { app, effect, Service } from "maceken";

const book = effect(async ({ idempotencyKey, signal }, entry) => {
  const answer = await fetch(process.env.PROVIDER, { method: "POST", body: entry, headers: { "idempotency-key": idempotencyKey }, signal });
  await answer.text();
});

class Account extends Service {
  static readonly messages = { open: { creates: true }, note: true, order: true, approve: true, all: { readOnly: true } };
  id;
  billAt = 0;
  notes = [];
  approvals = new Map();
  constructor(id) { super(); this.id = id; }
  ${version === 1 ? "" : grantsCredit}
  open(delayMs) {
    this.billAt = this.turn.now() + delayMs;
    this.restarted();
    return this.billAt;
  }
  restarted() {
    const time = new Date(this.billAt + (this.id % 2 === 0 ? 1 : -1) * ${version === 1 ? 0 : moveMs});
    const cron = [time.getUTCSeconds(), time.getUTCMinutes(), time.getUTCHours(), time.getUTCDate(), "* *"].join(" ");
    this.turn.every(this.book, { cron, name: "bill" }, "bill");
  }
  book(what) { void this.turn.outside("book", what + " " + this.id); }
  note(text) { this.notes.push(text); }
  all() { return this.notes; }
  order(payment) {
    this.approvals.set(payment, this.turn.event());
    void this.turn.send(this.pay, payment);
  }
  approve(payment) { this.approvals.get(payment).resolve(); }
  async pay(payment) {
    await this.turn.outside("book", "reserve " + payment);
    await this.approvals.get(payment);
    ${version === 1 ? "" : "this.approvals.delete(payment);"}
    await this.turn.outside("book", "charge " + payment);
  }
}

export default app({ version: ${version} }).keyed("accounts/:id", Account).outside({ book }).http({ basePath: "/api" });
`;

const server = `import { createHash } from "node:crypto";
import { createServer } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { startNode } from "maceken";
import product from "./app.ts";
import { onText, textFrame } from "../web-socket.ts";

const server = createServer();
const node = await startNode({ app: product, name: "shop", data: "shop-data", server, takeOver: true, httpKeepAliveMs: "620 s", ...JSON.parse(process.argv[2]) });
const note = (account, text, options = {}) => node.client("accounts", options)(account).note(text);

server.on("request", async (request, response) => {
  const [, , route, account, id] = request.url.split("/");
  if (route === "upload") {
    const hash = createHash("sha256");
    for await (const bytes of request) hash.update(bytes);
    await note(account, "upload " + hash.digest("hex"));
    response.end();
  } else if (route === "webhook") {
    response.end();
    await delay(1500);
    await note(account, "webhook " + id);
  } else node.middleware(request, response);
});

server.on("upgrade", (request, socket) => {
  const [, , , account, id] = request.url.split("/");
  const accept = createHash("sha1").update(request.headers["sec-websocket-key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").digest("base64");
  socket.write("HTTP/1.1 101 Switching Protocols\\r\\nUpgrade: websocket\\r\\nConnection: Upgrade\\r\\nSec-WebSocket-Accept: " + accept + "\\r\\n\\r\\n");
  onText(socket, async (text) => {
    await note(account, text, { idempotencyKey: text });
    socket.write(textFrame(text, "server"));
  });
  socket.on("close", async () => {
    await note(account, "draft " + id);
    await note(account, "leave " + id);
  });
});
console.log("serving");
`;

export const productFiles: Readonly<Record<string, string>> = {
  "web-socket.ts": readFileSync(new URL("web-socket.ts", import.meta.url), "utf8"),
  "1/app.ts": appOf(1),
  "1/server.ts": server,
  "2/app.ts": appOf(2),
  "2/server.ts": server,
};
