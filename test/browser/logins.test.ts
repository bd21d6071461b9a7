/**
 * Goal: calls run once and as their user when logins change, and kept calls run in order and never after their error was reported.
 * Method: Chromium runs the published `maceken/browser`, behind a server that can fail. Where there is no Chromium the tests are left out.
 */
import assert from "node:assert/strict";
import { describe, test, type TestContext } from "node:test";
import { findBrowser } from "../lib/browser.ts";
import { until } from "../lib/until.ts";
import { desks } from "./desk.ts";
import { run } from "./live-harness.ts";
import { sitesIn, type Site } from "./logins.ts";

const program = findBrowser();
const keep = '{ keep: "ann" }';
const unreachable = "MK_CLIENT_UNREACHABLE";

describe("the calls of a page in Chromium", { skip: program === undefined }, () => {
  const openSite = sitesIn(program!);
  const open = async (t: TestContext, options?: string): Promise<Site> => {
    const site = await openSite(t, (await run(desks)).url);
    await site.load(options);
    return site;
  };

  test("a first call whose answer was lost does not run again for a user who has logged in unnoticed", async (t) => {
    const site = await open(t);
    await site.placeFailing("loses answers", "tea");
    await site.logIn("bob1");
    site.front.fault = undefined;
    await site.reports(`tea: ${unreachable}`);
    await site.hasPlaced("tea for ann");
  });

  test("a first call that never arrived is given up when another window announces a login", async (t) => {
    const site = await open(t);
    await site.openWindow();
    await site.placeFailing(502, "tea");
    await site.logIn("bob1");
    await site.run("frames[0].changed()");
    await site.reports(`tea: ${unreachable}`);
  });

  test("a logout in one window drops the live answers of the others", async (t) => {
    const site = await open(t);
    await site.openWindow();
    await site.run('void (window.echo = api.desk.echo.live("mine")).subscribe(() => {})');
    await until("the answer is shown", async () => (await site.run("echo.now().value?.[0]")) === "mine");
    await site.logIn("ann0");
    // Without the announcement, the stream would go on for 48 seconds.
    const valueAtAnnouncement = `new Promise((resolve) => {
      new BroadcastChannel("maceken login").onmessage = () => setTimeout(() => resolve(String(echo.now().value)));
      frames[0].changed();
    })`;
    assert.equal(await site.run(valueAtAnnouncement), "undefined");
  });

  test("it is also given up when a visible cookie changes, unless that is new or for analytics", async (t) => {
    const site = await open(t);
    await site.logIn("ann1", true);
    await site.run('document.cookie = "_ga=1"');
    await site.placeFailing(502, "tea");
    await site.run('document.cookie = "_ga=2"; document.cookie = "theme=dark"');
    site.front.fault = undefined;
    await site.reports("tea: done");
    await site.load();
    await site.placeFailing(502, "jam");
    await site.logIn("bob1", true);
    site.front.fault = undefined;
    await site.reports(`jam: ${unreachable}`);
    await site.hasPlaced("tea for ann");
  });

  test("the call of the next user is not kept under the name of the one before", async (t) => {
    const site = await open(t, keep);
    site.front.fault = 502;
    await site.logIn("bob1");
    await site.run("changed()");
    await site.placeFailing(502, "coffee");
    await site.logIn("ann1");
    await site.load(keep);
    site.front.fault = undefined;
    await site.run('place("tea")');
    await site.hasPlaced("tea for ann");
  });

  test("calls are kept again when the node has named the user after a login", async (t) => {
    const site = await open(t, keep);
    await site.logIn("ann2");
    await site.run("changed(); void api.desk.wait()");
    await until("the call is kept", async () => (await site.run("localStorage.length")) === 1);
    await site.placeFailing(502, "tea");
    await site.run('for (const item in localStorage) if (/"wait"/.test(localStorage[item])) delete localStorage[item]');
    await site.load(keep);
    site.front.fault = undefined;
    await site.reports("kept tea: done");
  });

  test("a function as `keep` names each user's calls, and they are sent when that user is back", async (t) => {
    const options = '{ keep: () => window.user ?? "ann" }';
    const site = await open(t, options);
    site.front.fault = 502;
    await site.logIn("bob1");
    await site.run('user = "bob"; changed()');
    await site.placeFailing(502, "coffee");
    await site.logIn("ann1");
    await site.load(options);
    site.front.fault = undefined;
    await site.run('place("tea")');
    await site.logIn("bob2");
    await site.run('user = "bob"; changed()');
    await site.reports("tea: done", "kept coffee: done");
    await site.hasPlaced("tea for ann", "coffee for bob");
  });

  test("a kept call waits for its user, while nobody or somebody else is logged in", async (t) => {
    const site = await open(t, keep);
    await site.run("api.desk.echo()");
    await site.placeFailing(502, "old");
    await site.logIn("ann0");
    await site.load(keep);
    site.front.fault = undefined;
    await site.run('place("refused")');
    await site.logIn("bob1");
    await site.run('place("coffee")');
    await site.logIn("ann2");
    await site.run('changed(); place("new")');
    await site.reports("refused: MK_UNAUTHENTICATED not run", "coffee: done", "kept old: done", "new: done");
    await site.hasPlaced("coffee for bob", "old for ann", "new for ann");
    assert.equal(await site.run("localStorage.length"), 0);
  });

  test("a kept call of an unknown user is given up when a newer call has passed it", async (t) => {
    const site = await open(t, keep);
    await site.placeFailing(502, "old");
    await site.logIn("ann0");
    await site.load(keep);
    await site.logIn("bob1");
    await site.run("changed()");
    site.front.fault = undefined;
    await site.run('place("new")');
    await site.reports(`kept old: ${unreachable}`, "new: done");
    await site.hasPlaced("new for bob");
    assert.equal(await site.run("localStorage.length"), 0);
  });

  test("a call that has thrown is not kept", async (t) => {
    const site = await open(t, keep);
    await site.logIn("ann0");
    await site.run('place("tea")');
    await site.reports("tea: MK_UNAUTHENTICATED not run");
    await site.logIn("ann1");
    await site.load(keep);
    await site.placeFailing(502, "jam");
    await site.run("changed()");
    await site.reports(`jam: ${unreachable}`);
    assert.equal(await site.run("localStorage.length"), 0);
  });

  test("new calls wait for kept ones, also for those of a window that was closed later", async (t) => {
    const site = await open(t, keep);
    await site.placeFailing(502, "first");
    await site.load(keep);
    await site.run('void place("second")');
    site.front.fault = undefined;
    await site.reports("kept first: done", "second: done");
    await site.openWindow(keep);
    await site.front.failing(502, () => site.run('void frames[0].place("third")'));
    await site.run("document.body.replaceChildren()");
    site.front.fault = undefined;
    await site.run('place("fourth")');
    await site.hasPlaced("first for ann", "second for ann", "third for ann", "fourth for ann");
  });

  test("a call that has waited for kept ones until its deadline certainly did not run", async (t) => {
    const site = await open(t, keep);
    await site.placeFailing(502, "a");
    await site.placeFailing(502, "b");
    await site.load();
    await site.run('connect({ keep: "ann", deadlineMs: 500, onKept: undefined }); place("c")');
    await site.reports(`c: ${unreachable} not run`);
    await until("all calls are given up", async () => (await site.run("localStorage.length")) === 0);
  });

  test("a call that another window has sent too is never said not to have run", async (t) => {
    const site = await open(t, keep);
    await site.placeFailing(429, "tea");
    await site.openWindow(keep);
    site.front.fault = 403;
    await site.reports("tea: MK_UNAUTHENTICATED");
    site.front.fault = undefined;
    await site.run('frames[0].place("jam")');
    await site.hasPlaced("jam for ann");
  });

  test("damaged items, and calls for another node, are left alone", async (t) => {
    const site = await open(t);
    await site.run(`localStorage['maceken "ann" 1'] = "{"; localStorage['maceken "ann" 2'] = "null"`);
    await site.run(`connect(${keep}, "/other"); void place("elsewhere")`);
    await site.load(keep);
    await site.run('place("tea")');
    await site.hasPlaced("tea for ann");
    assert.equal(await site.run("localStorage.length"), 3);
  });
});
