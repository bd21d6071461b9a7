/** A page in Chromium, whose windows share cookies and storage, and what the tests of logins and kept calls do with it. */
import assert from "node:assert/strict";
import { after, before, type TestContext } from "node:test";
import { Browser } from "../lib/browser.ts";
import { post } from "../lib/post.ts";
import { until } from "../lib/until.ts";
import { Front } from "./front.ts";

export interface Site {
  readonly front: Front;
  run(script: string): Promise<unknown>;
  /** Loads the page again, and makes its client with these options. */
  load(options?: string): Promise<void>;
  /** Opens a second window, `frames[0]`, with a client. */
  openWindow(options?: string): Promise<unknown>;
  /** Sets a cookie that scripts cannot see, unless `isVisible`. */
  logIn(login: string, isVisible?: boolean): Promise<unknown>;
  /** Waits until the page's list of outcomes is this one. */
  reports(...outcomes: string[]): Promise<void>;
  /** Places the item, and waits until its first try has met the fault. */
  placeFailing(fault: Front["fault"], item: string): Promise<void>;
  /** Checks what the node has got since the last check. */
  hasPlaced(...items: string[]): Promise<void>;
}

/** Starts a browser for the tests of a suite. Returns the function that opens a site on which ann is logged in, and no client exists yet. */
export function sitesIn(program: string): (t: TestContext, nodeUrl: string) => Promise<Site> {
  let browser: Browser;
  before(async () => void (browser = await Browser.start(program, { width: 800, height: 600 })));
  after(() => browser.close());
  return async (t, nodeUrl) => {
    const front = await Front.start(t, nodeUrl);
    const run = (script: string): Promise<unknown> => browser.evaluate(script);
    const site: Site = {
      front,
      run,
      async load(options = "{}") {
        await browser.visit(front.url);
        await run(`connect(${options})`);
      },
      openWindow: (options = "{}") =>
        run(`new Promise((onload) => document.body.append(Object.assign(document.createElement("iframe"), { src: "/", onload })))
          .then(() => frames[0].connect(${options}))`),
      logIn: (login, isVisible) => run(`fetch("/login/${login}${isVisible ? "" : ";HttpOnly"}").then(() => {})`),
      async reports(...outcomes) {
        let last: unknown;
        const holds = async (): Promise<boolean> => (last = await run("outcomes.join()")) === outcomes.join();
        await until(outcomes.join(), holds, () => String(last));
      },
      placeFailing: (fault, item) => front.failing(fault, () => run(`void place("${item}")`)),
      async hasPlaced(...items) {
        const answer = await post(`http://127.0.0.1:${front.port}/api/desk/take`, [], { "x-login": "clerk1" });
        assert.deepEqual(await answer.json(), items);
      },
    };
    await browser.visit(front.url);
    await run("localStorage.clear()");
    await site.logIn("ann1");
    return site;
  };
}
