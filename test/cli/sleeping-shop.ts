/** For the tests of commands on sleeping keys: a shop whose orders sleep whenever it is idle, and a client that knows what they must hold. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { callOnceStarted, Folder, type Started } from "../lib/harness.ts";

/** An order tells another one of each change, so that parts have messages under way. */
const shopApp = `import { app, ref, Service, type Messages } from "maceken";
export class Order extends Service {
  static readonly messages: Messages<Order> = { put: true, tell: true, get: { readOnly: true } };
  version = 0;
  text = "";
  sent = 0;
  told = 0;
  constructor(readonly id: string) { super(); }
  put(version: number, bytes: number, other: string) {
    if (version <= this.version) return;
    this.version = version;
    this.text = "".padEnd(bytes, this.id + ":" + version + " ");
    this.sent++;
    void ref(Order, other).tell();
  }
  tell() { this.told++; }
  get() {
    const isWhole = this.text === "".padEnd(this.text.length, this.id + ":" + this.version + " ");
    return { version: this.version, sent: this.sent, told: this.told, isWhole };
  }
}
export default app({ version: 1 }).keyed("orders/:id", Order);
`;

export const orderCount = 60;

export class Shop extends Folder {
  /** Write number N goes to the order N % orderCount. All writes up to this one were answered. */
  written = 0;
  url = "";
  orderBytes = 2_000;

  constructor() {
    super();
    this.write("shop.ts", shopApp);
  }

  /** `place`: --data or --log, and further options. */
  launch(place: readonly string[], env: Record<string, string> = {}): Started {
    const args = ["run", "shop.ts", "--name", "shop", "--http", "0", "--audit", "off", ...place];
    return this.start(args, { NODE_ENV: "development", ...env });
  }

  async up(place: readonly string[], env: Record<string, string> = {}): Promise<Started> {
    const node = this.launch(place, env);
    this.url = await node.url();
    return node;
  }

  async writeSome(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      const version = this.written + 1;
      const other = String((version * 7 + 1) % orderCount);
      const { status, body } = await callOnceStarted(
        this.url,
        `/orders/${version % orderCount}/put`,
        version,
        this.orderBytes,
        other,
      );
      assert.equal(status, 200, JSON.stringify(body));
      this.written = version;
    }
  }

  /** Runs `action` while orders are written. The writing ends early if the node does. */
  async whileWriting<T>(action: () => Promise<T>): Promise<T> {
    let isOver = false;
    const writeOn = async (): Promise<void> => {
      while (!isOver) await this.writeSome(1);
    };
    // `fetch` rejects with a TypeError when the node is killed.
    const writing = writeOn().catch((error: unknown) => assert.ok(error instanceof TypeError, error as Error));
    try {
      return await action();
    } finally {
      isOver = true;
      await writing;
    }
  }

  /** Checks that the running node has all writes up to `atLeast`, and each message between orders once. Returns the last write that it has. */
  async assertOrders(atLeast: number): Promise<number> {
    for (let tries = 1; ; tries++) {
      const answers = await Promise.all(
        Array.from({ length: orderCount }, (_, id) => callOnceStarted(this.url, `/orders/${id}/get`)),
      );
      for (const [id, { status, body }] of answers.entries()) {
        assert.equal(status, 200, JSON.stringify(body));
        const lastWrite = atLeast - ((atLeast + orderCount - id) % orderCount);
        assert.ok(body.isWhole && body.version >= lastWrite, `order ${id} after ${atLeast}: ${JSON.stringify(body)}`);
      }
      const underWay = answers.reduce((sum, { body }) => sum + body.sent - body.told, 0);
      if (underWay === 0) return Math.max(...answers.map(({ body }) => body.version));
      assert.ok(tries < 100, `${underWay} messages are lost or repeated`);
      await delay(100);
    }
  }

  /** The output of a command that must succeed. */
  async text(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.ask(...args);
    assert.equal(code, 0, stderr);
    return stdout;
  }

  async json(...args: string[]): Promise<any> {
    return JSON.parse(await this.text(...args, "--json"));
  }

  /** The paths of the sorted files at or below this directory. */
  sortedFiles(directory: string): string[] {
    const names = readdirSync(join(this.path, directory), { recursive: true, encoding: "utf8" });
    return names
      .filter((name) => /(?:^|\/)sorted-\d+$/.test(name))
      .map((name) => join(this.path, directory, name))
      .sort();
  }
}
