/**
 * Goal: a page that uses `maceken/browser` has the types of the app, none of the server's code, and at most 8 KB more to load. Method: the page is
 * bundled from the published files; its types are checked with those of all tests.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { browserClient, type Live } from "#maceken/browser/browser.js";
import { app, Service, type Messages } from "#maceken/index.js";
import { repository } from "../lib/consumer-project.ts";
import { Orders, type Shop } from "./shop.ts";

test("the client takes at most 8,100 bytes with gzip, 8,700 with that of the login and 9,100 with forms, and brings nothing else into the page", async () => {
  const contents = `import type { Shop } from "./test/browser/shop.ts";
import { browserClient, type BrowserClient } from "maceken/browser";
export * from "maceken/browser";
export const open: (url: string) => BrowserClient<Shop> = browserClient;`;
  const options = {
    absWorkingDir: repository,
    platform: "browser",
    format: "esm",
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
  } as const;
  const { outputFiles, metafile } = await build({
    ...options,
    stdin: { contents, loader: "ts", resolveDir: repository },
  });
  assert.deepEqual(Object.keys(metafile.inputs), ["dist/bundle/browser.js", "<stdin>"]);
  // That file is made of these.
  const sources = await build({ ...options, entryPoints: ["dist/browser/browser.js"] });
  for (const file of Object.keys(sources.metafile.inputs))
    assert.match(file, /^dist\/(?:browser\/|codec\/(?:retry-after|call-stamp))/);
  const bytesWith = async (names: string): Promise<number> => {
    const stdin = { contents: contents.replace("*", names), loader: "ts", resolveDir: repository } as const;
    return gzipSync((await build({ ...options, stdin })).outputFiles[0]!.contents).length;
  };
  const client = await bytesWith("{ CallError, loginChanged }");
  const withLogin = await bytesWith("{ CallError, loginChanged, loginClient }");
  const all = gzipSync(outputFiles[0]!.contents).length;
  assert.ok(client <= 8_100 && withLogin <= 8_700 && all <= 9_100, `${client}, ${withLogin} and ${all} bytes`);
});

test("a node loads the code for live questions only when somebody listens", () => {
  const folder = join(repository, "dist/bundle");
  const files = readdirSync(folder).filter((name) =>
    readFileSync(join(folder, name), "utf8").includes("TokenBucketQueue"),
  );
  assert.match(files.filter((name) => name.endsWith(".js")).join(), /^live-requests-[\w-]+\.js$/);
});

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
const isTrue = <_T extends true>(): void => {};

class Notes extends Service {
  static readonly messages: Messages<Notes> = { add: true, last: { readOnly: true } };
  add(_text: string): void {}
  last(): { at: Date; tags: readonly string[]; more?: unknown } | undefined {
    return undefined;
  }
}

test("types know the answers, and which messages are live", () => void types);

/** Only compiled. */
function types(): void {
  const shop = app({ version: 1 })
    .service("orders", () => new Orders())
    .service("notes", () => new Notes());
  const api = browserClient<typeof shop, typeof Orders | typeof Notes>("/api");
  isTrue<Same<ReturnType<typeof api.orders.list.live>, Live<string[]>>>();
  isTrue<Same<ReturnType<typeof api.orders.byItem>, Promise<never>>>();
  isTrue<Same<ReturnType<typeof api.notes.add>, Promise<null>>>();
  isTrue<
    Same<ReturnType<typeof api.notes.last.live>, Live<{ at: string; tags: readonly string[]; more?: unknown } | null>>
  >();
  // @ts-expect-error it writes
  void api.orders.place.live;
  // @ts-expect-error a number is no item
  void api.orders.place(1);
  // @ts-expect-error there is no such message
  void api.orders.remove;
  // Without the class, or with `messages: Messages<…>`, the types cannot know.
  void [browserClient<Shop>("/api").orders.place.live, api.notes.add.live];

  const carts = app({ version: 1 }).keyed("orders/:key", Orders as new (key: string) => Orders, { wasUnnamed: true });
  const cart = browserClient<typeof carts, typeof Orders>("/api").orders("ann");
  void cart.count.live();
  // @ts-expect-error it writes
  void cart.place.live;
}
