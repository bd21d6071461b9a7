/**
 * Goal: an operator does in the dashboard's page what the command line can, by keyboard, on a phone and by ear, and what users have
 * typed stays text. Method: a real browser without a window opens the page of a real node, and tells what it would tell a screen
 * reader. Where there is none, the page's text is looked at and the rest is left out; CI demands one.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { startNode, type MaceNode } from "#maceken/index.js";
import { Browser, findBrowser } from "../lib/browser.ts";
import { repository } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, Relay, script, Scripted, Store } from "../lib/services.ts";
import { until as untilSo } from "../lib/until.ts";

const token = "0123456789abcdef";
const hostile = `</script><img src=x onerror="document.title='taken'">\u202e`;

const fail = script((_, why) => {
  throw new Error(why);
});
const wrong = script(({ turn, run }, why) => {
  for (const delayMs of [0, 3_600_000]) turn.schedule(run, delayMs, fail, why);
});

test("the page is one file that names no other, with the licences of what is in it", () => {
  const page = readFileSync(join(repository, "dist/bundle/dashboard.html"), "utf8");
  assert.deepEqual(page.match(/<(?:script|link|img|iframe)\b[^>]*>/g), [
    '<link rel="icon" href="data:,">',
    '<script type="module">',
  ]);
  assert.match(
    page,
    /default-src 'none'; script-src 'sha256-[^']+'; style-src 'sha256-[^']+'; connect-src 'self' http: https:;/,
  );
  assert.match(page, /preact:\n.*MIT.*uplot:\n.*MIT/s);
  assert.ok(page.length < 168_000, `${page.length} bytes`);
});

const program = findBrowser();

describe("in a browser", {
  skip:
    program === undefined &&
    process.env["CI"] === undefined &&
    "there is no Chromium: install one, or name it in $CHROMIUM",
}, () => {
  const data = scratchDirectory("dashboard-page");
  let node: MaceNode<{ bank: Store; relay: Relay; faulty: Scripted }>;
  let browser: Browser;
  let url = "";

  before(async () => {
    assert.ok(program !== undefined, "there is no Chromium, and CI demands one");
    node = await startNode({
      app: appOf({ bank: Store, relay: Relay, faulty: Scripted, "bank.values": Scripted }),
      name: "city",
      data,
      admin: "127.0.0.1:0",
      adminToken: token,
      peers: { north: "127.0.0.1:1" },
      onNote() {},
    });
    await node.client("bank").put("anna", { owner: "anna", balance: 90 });
    await node.client("faulty").run(wrong, hostile);
    void node
      .client("relay")
      .call("north/bank.put", "anna", 1)
      .catch(() => {});
    url = `http://127.0.0.1:${node.address.admin!.port}/`;
    browser = await Browser.start(program, { width: 390, height: 800 });
    await browser.visit(url);
  });
  after(async () => {
    await (browser as Browser | undefined)?.close();
    await (node as MaceNode<object> | undefined)?.stop();
  });

  const text = (): Promise<string> => browser.evaluate<string>("document.querySelector('main')?.innerText ?? ''");
  async function until(pattern: RegExp): Promise<string> {
    let seen = "";
    const isSeen = async (): Promise<boolean> => pattern.test((seen = await text()));
    await untilSo(String(pattern), isSeen, () => seen);
    return seen;
  }
  const open = (view: string): Promise<unknown> => browser.evaluate(`location.hash = ${JSON.stringify(view)}`);
  /** Waits until the expression is true in the page. */
  const becomes = (expression: string): Promise<unknown> =>
    browser.evaluate(`new Promise((done) => {
      const look = () => (${expression} ? done() : setTimeout(look, 50));
      look();
    })`);
  const focused = (): Promise<string> => browser.evaluate<string>("document.activeElement.textContent");
  /** All that the page has said since it was opened, without being asked. */
  const said = (): Promise<string[]> => browser.evaluate<string[]>("window.said");

  test("the page asks for the token", async () => {
    await until(/needs its token/);
    await browser.evaluate(`window.said = [];
      new MutationObserver((changes) => {
        for (const { addedNodes } of changes) for (const { textContent } of addedNodes) said.push(textContent);
      }).observe(document.querySelector("body > [aria-live=polite]"), { childList: true })`);
    await browser.evaluate("document.querySelector('input').focus()");
    await browser.press("x");
    await browser.press("Enter");
    await until(/not the node's token/);
    await browser.evaluate("document.querySelector('input').select()");
    for (const letter of token) await browser.press(letter);
    await browser.press("Enter");
    await until(/Needs attention/);
    assert.equal(await focused(), "Needs attention");
    browser.errors.length = 0;
  });

  test("the charts have a figure and a line from the first sample on", async () => {
    // The charts are drawn after the page has been rendered.
    await becomes(`document.querySelectorAll(".plot canvas").length === 4`);
    await browser.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))");
    const charts = await browser.evaluate<[figure: string, painted: number][]>(`
      [...document.querySelectorAll(".plot")].map((plot) => {
        const canvas = plot.querySelector("canvas");
        const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
        let painted = 0;
        // The axes are grey, and the lines are not.
        for (let at = 0; at < data.length; at += 4) if (data[at + 3] > 60 && Math.abs(data[at] - data[at + 2]) > 60) painted++;
        return [plot.querySelector("b").textContent, painted];
      })`);
    assert.equal(charts.length, 4);
    for (const [figure, painted] of charts)
      assert.ok(/\d|none now/.test(figure) && painted > 0, `${figure}: ${painted}`);
  });

  test("each view shows its part, fits a phone, and shows what users typed as text", async () => {
    const views: Readonly<Record<string, RegExp>> = {
      overview: /north is away.*Start north if it does not run.*1 dead letter.*bank\.put/s,
      data: /no keyed services/,
      turns: /bank/,
      state: /bank Store/,
      peers: /north\s+unreachable/,
      calls: /relay\.call.*target = "north\/bank\.put".*reply of north\/bank\.put/s,
      backlog: /Nothing waits/,
      effects: /No effect waits/,
      dead: /faulty\.run\(\d+, "<\/script><img src=x onerror=\\"document\.title='taken'\\">\\u202e"\).*<\/script><img src=x onerror="document.title='taken'">\\u202e/s,
      timers: /faulty\.run/,
    };
    for (const [view, pattern] of Object.entries(views)) {
      await open(view);
      // The page sets its title only after it has shown the view.
      const ownTitle = new RegExp(`city: ${view}`, "i");
      await untilSo(String(ownTitle), async () => ownTitle.test(await browser.evaluate<string>("document.title")));
      await until(pattern);
      const [title, wide, scrolled, nameless, spelled] = await browser.evaluate<
        [string, number, number, number, number]
      >(`[
        document.title,
        document.documentElement.scrollWidth,
        [...document.querySelectorAll("main *")].filter((e) => getComputedStyle(e).overflowX === "auto" && e.scrollWidth > e.clientWidth).length,
        [...document.querySelectorAll("button,input,a")].filter((e) => !(e.labels?.length || e.ariaLabel || e.textContent.trim())).length,
        [...document.querySelectorAll("main .unseen")].filter((e) => {
          const range = document.createRange();
          range.selectNodeContents(e);
          return new Set(Array.from(range.getClientRects(), ({ top }) => top)).size > 1;
        }).length,
      ]`);
      assert.match(title, ownTitle);
      assert.ok(wide <= 390, `${view} is ${wide} wide`);
      assert.equal(scrolled, 0, `${view} has a part that scrolls sideways`);
      assert.equal(nameless, 0, `${view} has something without a name`);
      assert.equal(spelled, 0, `${view} has words that are read letter by letter`);
      if (view !== "overview")
        assert.match(await focused(), new RegExp(view === "calls" ? "Calls that wait" : view, "i"));
    }
    await open("peers");
    await until(/north/);
    assert.equal(
      await browser.evaluate("getComputedStyle(document.querySelector('tbody td:nth-child(5)'), '::before').content"),
      '"Wait for it "',
      "a number has the title of its column",
    );
    assert.deepEqual([...new Set(browser.requests)], [url, `${url}ask`]);
    assert.deepEqual(browser.errors, []);
  });

  test("the state opens by keyboard, as it is and as it was", async () => {
    await open("state");
    await until(/bank Store/);
    await browser.evaluate("document.querySelector('summary').focus()");
    await browser.press("Enter");
    await until(/values\s+Map\(1\)/);
    const { turn } = node;
    await node.client("bank").put("bob", 5);
    await open(`state?path=bank["values"]&turn=${turn}`);
    const before = await until(/"anna"/);
    assert.doesNotMatch(before, /"bob"/);
    await open('state?path=bank["values"]');
    await until(/"bob"/);
  });

  test("a field opens as that field, also if a longer name of a service fits its path", async () => {
    await open("state");
    await until(/bank Store/);
    for (const name of ["bank", "values"]) {
      const label = `[...document.querySelectorAll("summary > .name")].find((each) => each.textContent === "${name}")`;
      await becomes(label);
      await browser.evaluate(`${label}.click()`);
    }
    await until(/"anna"/);
    await browser.evaluate(`document.querySelector("search input").value = "anna"`);
    await browser.evaluate(`document.querySelector("search button").click()`);
    await becomes(`document.querySelector(".found a")`);
    await browser.evaluate(`document.querySelector(".found a").click()`);
    await until(/All services.*balance\s+90/s);
  });

  test("calls, dead letters and timers are filtered, and the filter is in the address", async () => {
    await open("calls");
    await until(/Calls that wait.*relay\.call/s);
    await browser.evaluate("document.querySelector('[name=olderThan]').focus()");
    for (const key of [..."1h", "Enter"]) await browser.press(key);
    await until(/Nothing matches the filter.*Deferred calls/s);
    assert.equal(await browser.evaluate("location.hash"), "#calls?olderThan=1h");
    for (const [view, pattern] of [
      ["calls?service=relay&method=call&olderThan=1ms", /relay\.call/],
      ["calls?olderThan=soon", /The age is ignored/],
      ["calls?service=rellay", /"rellay" names no service, kind or key/],
      ["dead?service=faulty", /\d\d:\d\d:\d\d GMT/],
      ["dead?code=TypeError", /Dead letters.*Nothing matches/s],
      ["dead?code=Error&service=faulty", /faulty\.run/],
      ["timers?method=other", /Timers.*Nothing matches/s],
    ] as const) {
      await open(view);
      await until(pattern);
    }
  });

  test("dead letters are dropped by keyboard, after a question, and the focus goes on to the next one", async () => {
    await open("dead");
    await until(/faulty\.run/);
    await node.client("faulty").run(wrong, "again");
    await until(/again/);
    const [, old, fresh] = /(\d+)\s+faulty\.run.*?(\d+)\s+faulty\.run/s.exec(await text())!;
    assert.ok((await said()).includes(`New letter ${fresh}, faulty.run`));
    const heard = await browser.heard();
    for (const part of [
      "table Dead letters",
      "columnheader Error",
      `rowheader ${old}`,
      `button Retry letter ${old}, faulty.run`,
    ])
      assert.ok(heard.includes(part), `${part} is not in\n${heard.join("\n")}`);
    await browser.evaluate("document.querySelector('button.grave').focus()");
    await browser.press("Enter");
    const [question] = (await browser.heard()).filter((part) => part.startsWith("dialog"));
    assert.match(question!, new RegExp(`^dialog Drop letter ${old}, faulty.run\\?; .*will never run`));
    // The answer that changes nothing has the focus.
    await browser.press("Enter");
    assert.equal(await browser.evaluate("document.querySelector(':popover-open')"), null);
    const drop = async (): Promise<void> => {
      await browser.press("Enter");
      await browser.press("Tab");
      await browser.press("Enter");
    };
    await drop();
    await becomes("document.activeElement.matches('tr:only-child code')");
    assert.match(await focused(), /faulty\.run/);
    for (let tabs = 0; tabs < 3; tabs++) await browser.press("Tab");
    await drop();
    await until(/There are no dead letters/);
    assert.equal(await focused(), "Dead letters");
    // On a busy machine, the warning about the call that waits may come in between.
    const results = (await said()).filter((text) => text.startsWith("Letter"));
    assert.deepEqual(results, [`Letter ${old} is dropped`, `Letter ${fresh} is dropped`]);
  });

  test("a node that is silent is named once, and a turn that somebody reads stays", async () => {
    await open("turns");
    await until(/faulty\.run/);
    await browser.evaluate("document.querySelector('summary').focus()");
    await browser.press("Enter");
    const read = await focused();
    const { length } = await said();
    await browser.evaluate("window.ask = fetch; window.fetch = () => Promise.reject(new TypeError('away'))");
    await node.client("bank").put("carl", 1);
    // By then, the page and its view have both failed to ask, and the notice has counted some seconds.
    await until(/cannot be reached, for (?![01] s|\d+ ms).*The node does not answer/s);
    await browser.evaluate("window.fetch = ask");
    await until(/Newer turns follow/);
    await untilSo("the node is back", async () => (await said()).slice(length).includes("The node answers again"));
    assert.equal(await focused(), read);
    const silence = (await said()).slice(length).filter((text) => text.startsWith("The node"));
    assert.match(
      silence.join("; "),
      /^The node has ended, or cannot be reached, for \d+ \w+[^;]*; The node answers again$/,
    );
  });

  test("the address of a peer's dashboard is typed once, and no link runs a script", async () => {
    await open("overview");
    await until(/relay\.call waits|north is away/);
    await open("peers");
    await until(/Dashboard…/);
    const type = async (address: string): Promise<void> => {
      await browser.evaluate("document.querySelector('.actions button').focus()");
      await browser.press("Enter");
      await browser.evaluate("document.querySelector(':popover-open input').select()");
      for (const letter of address) await browser.press(letter);
      await browser.press("Enter");
    };
    await type("javascript:alert(1)");
    await until(/not the address of a page/);
    await browser.press("Escape");
    await type("north:9090");
    await until(/Dashboard of north/);
    assert.equal(await browser.evaluate("document.querySelector('main a').href"), "http://north:9090/");
  });
});
