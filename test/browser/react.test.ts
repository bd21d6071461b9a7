/**
 * Goal: `useLive` commits only states that are true, also while arguments change, in StrictMode, and around server rendering. Method: Chromium runs the
 * published hook with React's development build against a real node, and each test compares the texts that React has committed. The server in front of the
 * node can hold requests back, so that a test decides when an answer arrives. Where there is no Chromium the tests are left out.
 */
import assert from "node:assert/strict";
import { after, before, describe, test, type TestContext } from "node:test";
import { build } from "esbuild";
import { browserClient } from "maceken/browser";
import { useLive } from "maceken/react";
import { renderToString } from "react-dom/server";
import { Browser, findBrowser } from "../lib/browser.ts";
import { repository } from "../lib/consumer-project.ts";
import { until } from "../lib/until.ts";
import { listened, run, serve, shows } from "./live-harness.ts";
import { page } from "./react-page.ts";
import { type Shop, shopOf } from "./shop.ts";

const program = findBrowser();
assert.ok(program !== undefined || process.env["CI"] === undefined, "Chromium is not installed");

const pageSource = `import { browserClient, loginChanged } from "maceken/browser";
import { startTransition } from "react";
import { createRoot, hydrateRoot } from "react-dom/client";
import { committed, outages, page } from "./test/browser/react-page.ts";
const api = browserClient("/api");
const complaints = [];
console.error = (...args) => complaints.push(args.join(" "));
const onRecoverableError = (error) => complaints.push(error.message);
let root;
Object.assign(window, {
  api, committed, outages, complaints, loginChanged, startTransition,
  list: api.orders.list.live,
  show: (live, options, gate) => (root ??= createRoot(main)).render(page({ live, options, gate })),
  hydrate: (live, options) => void (root = hydrateRoot(main, page({ live, options }), { onRecoverableError })),
  unmount: () => root.unmount(),
});`;

test("on a server, the hook shows nothing of what the client knows", async (t) => {
  const { node, url } = await run(shopOf());
  await node.client("orders").place("another user's");
  const live = listened(t, browserClient<Shop>(url).orders.list.live());
  await shows(live, ["another user's"]);
  assert.match(renderToString(page({ live })), />nothing</);
  assert.match(renderToString(page({ live, options: { initial: 7 } })), />7</);
});

describe("useLive in Chromium", { skip: program === undefined }, () => {
  let browser: Browser;
  let script: string;
  before(async () => {
    const stdin = { contents: pageSource, resolveDir: repository };
    script = (await build({ stdin, bundle: true, write: false, logLevel: "error" })).outputFiles[0]!.text;
    browser = await Browser.start(program!, { width: 400, height: 300 });
  });
  after(() => browser.close());

  /** Opens the page of a shop with the orders a, b and c. */
  async function open(t: TestContext, html = "") {
    const { node, metric } = await run(shopOf());
    const orders = node.client("orders");
    for (const item of "abc") await orders.place(item);
    let gate = Promise.resolve();
    const url = await serve(t, (request, response) => {
      if (request.url === "/page.js") response.end(script);
      else if (!request.url!.startsWith("/api/"))
        response.end(`<!doctype html><p id=main>${html}</p><script src=/page.js></script>`);
      else {
        request.url = request.url!.slice("/api".length);
        void gate.then(() => node.middleware(request, response));
      }
    });
    await browser.visit(url);
    t.after(async () => assert.deepEqual(await browser.evaluate("complaints"), []));

    let texts: string[] = [];
    return {
      node,
      orders,
      metric,
      /** New requests wait until the returned function is called. */
      hold(): () => void {
        let release = (): void => {};
        gate = new Promise((resolve) => (release = resolve));
        return release;
      },
      /** Runs the code in the page, and expects these commits since the last step. */
      async step(code: string, ...expected: string[]): Promise<void> {
        const start = texts.length;
        await browser.evaluate(code);
        const isDone = async (): Promise<boolean> => {
          texts = await browser.evaluate<string[]>("committed");
          return texts.length >= start + expected.length;
        };
        await until(`${code}: ${expected}`, isDone, () => texts.join("\n"));
        assert.deepEqual(texts.slice(start), expected, code);
      },
    };
  }

  test("it follows the answer, says when the node is away, and stops listening when it is unmounted", async (t) => {
    const { node, orders, metric, step } = await open(t);
    await step("show(list(1))", "nothing", '["c"] fresh');
    await orders.place("d");
    await step("", '["d"] fresh');
    assert.equal(await metric("live_listeners"), 1);
    await step("show(undefined)", "nothing");
    await until("nobody listens", async () => (await metric("live_listeners")) === 0);
    await step("show(list(1))", '["d"]', '["d"] fresh');
    await node.stop();
    await step("", '["d"]');
  });

  test("an answer to other arguments is shown only with keepPrevious, and is marked", async (t) => {
    const { hold, step } = await open(t);
    const keep = "{ keepPrevious: true }";
    await step("show(list(1))", "nothing", '["c"] fresh');
    await step("show(list(2))", "nothing", '["b","c"] fresh');
    const release = hold();
    await step(`show(list(3), ${keep})`, '["b","c"] previous');
    await step(`show(list(4), ${keep})`);
    release();
    await step("", '["a","b","c"] fresh');
    await step(`show(undefined, ${keep})`, "nothing");
    await step(`show(list(5), ${keep})`, '["a","b","c"] fresh');
  });

  test("an error and a new login remove the previous answer", async (t) => {
    const { hold, step } = await open(t);
    const keep = "{ keepPrevious: true }";
    await step(`show(list(1), ${keep})`, "nothing", '["c"] fresh');
    await step(`show(api.orders.broken.live(), ${keep})`, '["c"] previous', "MK_HANDLER_FAILED fresh");
    await step(`show(list(NaN), ${keep})`, "MK_ARGUMENTS_INVALID fresh");
    await step(`show(list(2), ${keep})`, "nothing", '["b","c"] fresh');
    const release = hold();
    await step(`show(list(3), ${keep})`, '["b","c"] previous');
    await step("loginChanged(api)", "nothing");
    release();
    await step("", '["a","b","c"] fresh');
  });

  test("an outage keeps the answer and is reported", async (t) => {
    const { node, step } = await open(t);
    await step("show(list(1))", "nothing", '["c"] fresh');
    assert.deepEqual(await browser.evaluate("outages"), []);
    await node.stop();
    await until("the outage", () => browser.evaluate<boolean>("outages.length > 0"));
    assert.equal(await browser.evaluate("committed.at(-1)"), '["c"]');
  });

  test("a render that React discards does not become the previous answer", async (t) => {
    const { hold, step } = await open(t);
    const keep = "{ keepPrevious: true }";
    await step(`show(list(2), ${keep})`, "nothing", '["b","c"] fresh');
    await step(`show(list(1), ${keep})`, '["b","c"] previous', '["c"] fresh');
    // React calls `then` when the component has suspended.
    await step(`new Promise((then) => startTransition(() => show(list(2), ${keep}, { then: () => then() })))`);
    hold();
    await step(`show(list(3), ${keep})`, '["c"] previous');
  });

  test("hydration repeats the server's HTML, even if the page already has a newer answer", async (t) => {
    const live = browserClient<Shop>("/api").orders.list.live(1);
    const { hold, step } = await open(t, renderToString(page({ live, options: { initial: ["old"] } })));
    await step("new Promise((resolve) => list(1).subscribe(resolve))");
    await step('hydrate(list(1), { initial: ["old"] })', '["old"]', '["c"] fresh');
    // The server's answer was for the user who has left.
    hold();
    await step("loginChanged(api)", "nothing");
  });

  test("the initial answer belongs to the first arguments", async (t) => {
    const { hold, step } = await open(t);
    const release = hold();
    await step('show(list(1), { initial: ["old"] })', '["old"]');
    await step('show(list(2), { initial: ["old"] })', "nothing");
    await step('show(list(2), { initial: ["old"], keepPrevious: true })', '["old"] previous');
    release();
    await step("", '["b","c"] fresh');
  });
});

test("the types know the answer", () => void useTypes);

/** Only compiled. */
function useTypes(): string[] | undefined {
  const live = browserClient<Shop>("/api").orders.list.live();
  // @ts-expect-error the answer is a list of strings
  useLive(live, { initial: [1] });
  return useLive(Math.random() < 0.5 ? live : undefined, { initial: [] }).value;
}
