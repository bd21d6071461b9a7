/** The two engines: how the workflow is started on each, killed, and asked how it stands. */
import { join } from "node:path";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "../../../test/lib/free-ports.ts";
import { Child } from "../../lib/child.ts";
import { startServer } from "../servers.ts";

export interface Running {
  /** Starts the process that runs the workflow, with the text that is in the file now. */
  startShop(): Promise<void>;
  killShop(): Promise<void>;
  /** Of the order, whether it is new or under way: the customer asks again with the same idempotency key. */
  outcome(): Promise<Outcome>;
  /** What the partners were asked, in order. */
  calls(): Promise<Call[]>;
  /** `charge` is answered from now on. */
  pay(): Promise<unknown>;
  stop(): Promise<void>;
}

export type Call = readonly [method: string, ...args: unknown[]];
export type Outcome = { readonly answer: unknown } | { readonly stuck: string };

export interface Engine {
  readonly title: string;
  /** The workflow's text. */
  readonly workflow: URL;
  start(file: string, directory: string): Promise<Running>;
}

const { resolve } = createRequire(import.meta.url);
const versionOf = (path: string): string => (createRequire(import.meta.url)(path) as { version: string }).version;
/** MaceKen's part is in its own package. */
const nodes = new URL("../../nodes/replay/", import.meta.url);
const plainLoader = new URL("../../programs/plain-loader.mjs", import.meta.url).href;

async function order(url: string, item: string): Promise<{ answer: unknown }> {
  const response = await fetch(url, {
    method: "POST",
    headers: { "content-type": "application/json", "idempotency-key": "order-1" },
    body: item,
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text}`);
  return { answer: JSON.parse(text) };
}

const maceken: Engine = {
  title: `MaceKen ${versionOf("../../../package.json")}`,
  workflow: new URL("order.ts", nodes),
  async start(file, directory) {
    const partners = await Child.start({ module: new URL("partners.ts", nodes), args: [join(directory, "partners")] });
    const port = await partners.call<number>("port");
    let shop: Child | undefined;
    return {
      startShop: async () =>
        void (shop = await Child.start({
          module: new URL("shop.ts", nodes),
          args: [file, join(directory, "shop"), String(port)],
        })),
      killShop: async () => shop?.kill(),
      outcome: async () => order(`http://127.0.0.1:${await shop!.call<number>("port")}/shop/order`, '["book"]'),
      calls: () => partners.call("calls"),
      pay: () => partners.call("pay"),
      stop: async () => void (await Promise.all([shop?.kill(), partners.kill()])),
    };
  },
};

/** So often the SDK has to report an error after the restart before the order is called stuck: it is tried again each time. */
const errorsUntilStuck = 3;

const restate: Engine = {
  // Its packages are installed when the command begins.
  get title() {
    return `Restate ${versionOf("@restatedev/restate-server/package.json")}, TypeScript SDK ${versionOf("@restatedev/restate-sdk/package.json")}`;
  },
  workflow: new URL("order-restate.ts", import.meta.url),
  async start(file, directory) {
    const [ingress, admin, fabric, port] = [await freePort(), await freePort(), await freePort(), await freePort()];
    const server = await startServer({
      program: resolve("@restatedev/restate-server-linux-x64/bin/restate-server"),
      args: [
        "--no-logo",
        "--base-dir",
        directory,
        "--bind-ip",
        "127.0.0.1",
        "--listen-mode",
        "tcp",
        "--bind-port",
        String(fabric),
      ],
      port: admin,
      environment: {
        RESTATE_INGRESS__BIND_PORT: String(ingress),
        RESTATE_ADMIN__BIND_PORT: String(admin),
        RESTATE_DISABLE_TELEMETRY: "true",
        DO_NOT_TRACK: "1",
      },
    });
    const start = (name: string, args: readonly unknown[]): Promise<Child> =>
      Child.start({
        module: new URL(`${name}-restate.ts`, import.meta.url),
        args: args.map(String),
        plain: true,
        nodeArgs: ["--import", plainLoader],
        environment: { RESTATE_LOGGING: "ERROR" },
      });
    const partners = await start("partners", [admin]);
    let shop: Child | undefined;
    return {
      startShop: async () => void (shop = await start("shop", [file, port, shop === undefined ? admin : "-"])),
      killShop: async () => shop?.kill(),
      async outcome() {
        let ended: Outcome | undefined;
        const answered = order(`http://127.0.0.1:${ingress}/shop/order`, '"book"').then((answer) => (ended = answer));
        answered.catch(() => undefined);
        for (; ended === undefined; await Promise.race([answered, sleep(100)])) {
          const errors = await shop!.call<string[]>("errors").catch(() => []);
          if (errors.length >= errorsUntilStuck) return { stuck: errors.at(-1)! };
        }
        return ended;
      },
      calls: () => partners.call("calls"),
      pay: () => partners.call("pay"),
      stop: async () => {
        await Promise.all([shop?.kill(), partners.kill()]);
        await server.stop();
      },
    };
  },
};

export const engines: readonly Engine[] = [maceken, restate];
