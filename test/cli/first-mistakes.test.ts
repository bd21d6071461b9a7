/**
 * Goal: the likeliest mistakes of a first hour each give a message that names the mistake and says what to do. Method: each is made as a beginner
 * would make it, in this process; the message is what the caller or the node's notes show.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import {
  app,
  ref,
  Service,
  startNode,
  type MaceNode,
  type Messages,
  type NodeOptions,
  type Ref,
} from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { describeError } from "#maceken/base/error.js";
import { notePrinter } from "#maceken/observe/format/notes.js";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("first-mistakes");

class Shop extends Service {
  static readonly messages = { add: true, keep: true, order: true, later: true } as unknown as Messages<Shop>;
  total = 0;
  callback: unknown;
  readonly limit: number;

  constructor(limit = 0) {
    super();
    this.limit = limit;
  }
  add(by: number): number {
    return (this.total += by);
  }
  unlisted(): void {}
  keep(): void {
    this.callback = () => this.total;
  }
  order(): void {
    (ref<Shop>("bnak/shop") as Ref<Shop>).add(1);
  }
  later(price: number): void {
    const format = (value: number): string => `${value} ${price}`;
    this.turn.schedule((how: unknown) => this.done(how), 10, format);
  }
  private done(_how: unknown): void {}
}

class WithoutSuper extends Service {
  static readonly messages: Messages<WithoutSuper> = {};
  // @ts-expect-error: the compiler finds it too
  // biome-ignore lint/correctness/noUnreachableSuper: it is the mistake
  constructor() {
    Object.keys({});
  }
}

/** As plain Node would load it. */
const Uncompiled = new Function("Service", "return class Uncompiled extends Service { static messages = {}; }")(
  Service,
) as new () => Service;
const UncompiledCart = new Function(
  "Service",
  "return class Cart extends Service { static messages = { fill: true }; fill() {} }",
)(Service) as (new (id: string) => Service & { fill(): void }) & { messages: { fill: true } };

const make = (service: () => Service) => app({ version: 1 }).service("shop", service) as never;
let printed = "";
const print = notePrinter({ write: (text) => (printed += text), writableLength: 0 });
const options = (name: string, service: () => Service = () => new Shop()): NodeOptions<{ shop: Shop }> => ({
  app: make(service),
  name,
  data: join(root, name),
  peers: { bank: null },
  onNote: print,
});

let node: MaceNode<{ shop: Shop }>;
before(async () => void (node = await startNode({ ...options("shop"), http: "127.0.0.1:0" })));
after(() => node.stop());

/** The error that a start ends with. */
const start =
  (name: string, service?: () => Service, more: object = {}) =>
  async (): Promise<unknown> =>
    (await startNode({ ...options(name, service), ...more })).stop();

const mistakes: [what: string, make: () => unknown, message: RegExp, remedy: RegExp][] = [
  [
    "a method that `messages` does not list",
    () => node.client("shop").unlisted(),
    /shop has no message unlisted/,
    /List the method in the service's static `messages`/,
  ],
  [
    "a class that was not compiled",
    start("uncompiled", () => new Uncompiled()),
    /^MK_NOT_COMPILED: the class Uncompiled of shop was not compiled/,
    /--import maceken\/register/,
  ],
  [
    "the class of a key that was not compiled",
    async () => {
      const kinds = app({ version: 1 }).keyed("carts/:id", UncompiledCart);
      await using carts = await startNode({ app: kinds, name: "carts", data: join(root, "carts"), onNote: print });
      await carts.client("carts")("ann").fill();
    },
    /^MK_NOT_COMPILED: the class Cart of the key "carts\/ann" was not compiled/,
    /--import maceken\/register/,
  ],
  [
    "a function in the state",
    () => node.client("shop").keep(),
    /shop\.keep failed.*shop\.callback is a function/,
    /write the function as a method of the class/,
  ],
  [
    "two nodes on one directory",
    start("shop"),
    /\/shop is in use by process \d+/,
    /Stop the first node before you start another/,
  ],
  [
    "a peer's name with a slip",
    () => node.client("shop").order(),
    /a message for bnak is kept until bnak becomes a peer/,
    /did you mean bank\?/,
  ],
  [
    "a port in use",
    () => start("port", undefined, { http: `127.0.0.1:${node.address.http!.port}` })(),
    /127\.0\.0\.1:\d+ is in use/,
    /Choose another port/,
  ],
  [
    "a write outside of a turn",
    () => void ((nodeInternals(node).kernel.view.state.services.get("shop") as Shop).total = 5),
    /#Shop\) was changed outside of a turn/,
    /this\.turn\.schedule\(…\).* instead of setTimeout/,
  ],
  [
    "configuration in a constructor",
    start("settings", () => new Shop(Number(process.env["FIRST_LIMIT"]))),
    /shop\.limit was set from FIRST_LIMIT in the environment and is stored now/,
    /Read the variable in a constant of the module/,
  ],
  [
    "a forgotten super()",
    start("super", () => new WithoutSuper()),
    /the constructor of shop threw ReferenceError: Must call super/,
    /Begin the constructor with super\(\)/,
  ],
  [
    "an arrow that captures a function",
    () => node.client("shop").later(1),
    /shop\.later failed.*args\[0\] is a function/,
    /Store data, and write the function as a method/,
  ],
];

for (const [what, make, message, remedy] of mistakes)
  test(what, async () => {
    printed = "";
    process.env["FIRST_LIMIT"] = "250";
    const error = await (async () => make())().then(() => undefined, describeError);
    const said = `${error ?? ""}\n${printed}`;
    assert.match(said, message);
    assert.match(said, remedy);
  });
