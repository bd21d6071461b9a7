/**
 * Goal: the page of examples/helpdesk works as its README says, in one piece and with `--parts 4`. Method: the example is copied out of the packed
 * package, started with the README's command, and used in Chromium. With $MACEKEN_PICTURES, screenshots are written to that folder.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { orgOf } from "../../examples/helpdesk/login.ts";
import { Browser, findBrowser } from "../lib/browser.ts";
import { installedProject, packInto } from "../lib/consumer-project.ts";
import { faintTexts } from "../lib/contrast.ts";
import { freePorts } from "../lib/free-ports.ts";
import { post as postTo } from "../lib/post.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";

const chromium = findBrowser();
const skip = chromium === undefined && process.env["CI"] === undefined && "no browser";
const markup = '<img src=x onerror="document.title=1"> & <b>bold</b>';
const formula = '=HYPERLINK("http://example.test","Принтер 印刷")';

function newProject(): string {
  const project = scratchDirectory("helpdesk");
  installedProject(project, packInto(project), ["zod"]);
  cpSync(join(project, "node_modules/maceken/examples/helpdesk"), project, { recursive: true });
  return project;
}

async function startHelpdesk(t: TestContext, options: readonly string[], project = newProject()) {
  const [http, listen] = await freePorts(2);
  const command = ["dev", "helpdesk.ts", "--page", "public", "--http", `${http}`, "--listen", `${listen}`, ...options];
  // Without the variables of the test runner, because under those a node audits its whole heap after each turn.
  const env = { PATH: process.env["PATH"] };
  const dev = spawn(process.execPath, ["node_modules/.bin/maceken", ...command], { cwd: project, env });
  const exited = once(dev, "exit");
  const stop = async (): Promise<void> => {
    dev.kill("SIGINT");
    await exited;
  };
  t.after(stop);
  let output = "";
  for (const stream of [dev.stdout, dev.stderr]) stream.setEncoding("utf8").on("data", (text) => (output += text));
  const printed = async (pattern: RegExp): Promise<RegExpExecArray> => {
    await until(
      `${pattern}`,
      () => pattern.test(output),
      () => output,
    );
    return pattern.exec(output)!;
  };
  const [, url] = await printed(/^Open (\S+)$/m);
  return { project, url: url!, printed, stop, output: () => output };
}

async function openPage(t: TestContext, url: string) {
  const browser = await Browser.start(chromium!, { width: 1000, height: 900 });
  t.after(() => browser.close());
  await browser.visit(url);
  let text = "";
  const shows = (pattern: RegExp): Promise<void> =>
    until(
      `${pattern}`,
      async () => {
        // Evaluating fails while the page reloads.
        text = await browser.evaluate<string>("document.body.innerText").catch(() => "");
        return pattern.test(text.replace(/\s+/g, " "));
      },
      () => `${text}\n${browser.errors.join("\n")}`,
    );
  const click = async (selector: string): Promise<void> => {
    const element = `document.querySelector(${JSON.stringify(selector)})`;
    await until(`${selector} is enabled`, () => browser.evaluate(`!${element}.disabled`));
    await browser.evaluate(`${element}.click()`);
  };
  const submit = async (form: string, values: Readonly<Record<string, string>>): Promise<void> => {
    for (const [name, value] of Object.entries(values))
      await browser.evaluate(`document.forms["${form}"].${name}.value = ${JSON.stringify(value)}`);
    await click(`#${form} button`);
  };
  const filterBy = (name: string, value: string): Promise<unknown> =>
    browser.evaluate(`{
      const field = document.forms.filter.${name};
      field.value = ${JSON.stringify(value)};
      field.dispatchEvent(new Event("input", { bubbles: true }));
    }`);
  /** Returns the new access key. */
  const signUp = async (organisation: string, email: string): Promise<string> => {
    await shows(/Start a help desk/);
    await submit("sign-up", { organisation, email });
    await shows(/Live.* Open 0 Late 0 Closed 0 Page 1/);
    return await browser.evaluate<string>(`document.getElementById("access-key").textContent`);
  };
  /** Presses the export button, and returns the text of the file that the page offers. */
  const download = (): Promise<string> =>
    browser.evaluate(`new Promise((resolve) => {
      document.getElementById("export").click();
      HTMLAnchorElement.prototype.click = function () {
        resolve(fetch(this.href).then((response) => response.text()));
      };
    })`);
  const savePicture = async (name: string): Promise<void> => {
    const folder = process.env["MACEKEN_PICTURES"];
    if (folder !== undefined) writeFileSync(join(folder, `helpdesk-${name}.png`), await browser.picture());
  };
  return { browser, shows, click, submit, filterBy, signUp, download, savePicture };
}

for (const options of [[], ["--parts", "4"]])
  test(`two customers use the page ${options.length === 0 ? "in one piece" : "in four parts"}`, { skip }, async (t) => {
    const { project, url, printed, output } = await startHelpdesk(t, options);
    const { browser, shows, click, submit, filterBy, signUp, download, savePicture } = await openPage(t, url);
    const post = (accessKey: string, path: string, ...args: unknown[]): Promise<Response> =>
      postTo(`${url}/nodes/helpdesk/orgs/${path}`, args, { authorization: `Bearer ${accessKey}` });

    await shows(/Start a help desk/);
    await savePicture("welcome");
    const rivalKey = await signUp("<i>Rival</i>", "help@rival.test");
    await submit("open", { subject: "The plan of the rival" });
    await shows(/<i>Rival<\/i> .*#1 The plan of the rival/);
    await click("#log-out");
    const acmeKey = await signUp("Acme", "help@acme.test");
    const acme = orgOf(acmeKey);

    // The list follows changes that others make, and has pages.
    for (let id = 1; id <= 11; id++)
      await post(acmeKey, `${acme}/open`, `The printer on floor ${id} is jammed`, "normal");
    await shows(/Open 11 Late 0 Closed 0 #11 .* #2 [^#]* Page 1/);
    await click("#older");
    await shows(/Closed 0 #1 [^#]* Page 2/);
    await click("#tickets .toggle");
    await shows(/Open 10 Late 0 Closed 1 #11 .* Page 1/);
    assert.equal((await post(rivalKey, `${acme}/tickets/2/close`)).status, 401);

    // The search and the filters combine, and a ticket that begins to match appears with its time.
    await filterBy("search", "JAM flöor 1");
    await shows(/Open 2 Late 0 Closed 1 #11 [^#]* #10 [^#]* Page 1 Spent 0:00 h on normal/);
    await click("#tickets .work");
    await filterBy("minMinutes", "15");
    await shows(/Open 1 Late 0 Closed 0 #11 [^#]* 0:15 h [^#]* Page 1/);
    for (const id of [9, 10]) await post(acmeKey, `${acme}/tickets/${id}/work`, 60);
    await shows(/Open 2 Late 0 Closed 0 #11 [^#]* #10 [^#]* Spent 1:15 h on normal/);
    await savePicture("filter");
    await filterBy("priority", "urgent");
    await shows(/Open 0 Late 0 Closed 0 Page 1/);

    // A title stays text, and a ticket that is opened while the node is down is opened once.
    await submit("open", { subject: markup, priority: "urgent" });
    await shows(/Open 10 Late 1/);
    await printed(/"to":"help@acme.test","subject":"Ticket 12 is late"/);
    await click("[data-status=late]");
    await shows(new RegExp(`Closed 1 #12 ${markup} urgent [^#]* Page 1`));
    assert.equal(await browser.evaluate(`document.querySelectorAll("#tickets img, #tickets b").length`), 0);
    await fetch(`${url}/nodes/helpdesk`, { method: "DELETE" });
    await shows(/Connecting/);
    await submit("open", { subject: formula });
    await shows(/Live .* Open 11 Late 1 Closed 1 #13 =HYPERLINK.*Принтер 印刷/);
    await savePicture("open");

    // The export has more than one piece.
    const openMany = async (): Promise<void> => {
      for (let count = 0; count < 50; count++) await post(acmeKey, `${acme}/open`, "More", "normal");
    };
    await Promise.all(Array.from({ length: 20 }, openMany));
    await shows(/Open 1,011 Late 1/);
    const csv = await download();
    const lines = csv.trimEnd().split("\r\n");
    assert.deepEqual(
      lines.slice(1).map((line) => Number.parseInt(line, 10)),
      Array.from({ length: 1013 }, (_, index) => index + 1),
    );
    assert.equal(lines[0], "id,title,priority,status,opened,minutes");
    assert.ok(lines[13]!.startsWith(`13,"'=HYPERLINK(""http://example.test"",""Принтер 印刷"")",normal,open,`));

    // Deleting stores the same export, ends the login, and leaves the other customer alone.
    await browser.prefersDark(true);
    await click("#delete");
    await savePicture("delete");
    await click("#leave");
    await shows(/Start a help desk.*The help desk is deleted/);
    const [folder] = readdirSync(join(project, "exports"));
    const stored = ["1.csv", "2.csv"].map((name) => readFileSync(join(project, "exports", folder!, name), "utf8"));
    assert.deepEqual(
      stored.flatMap((text) => text.trimEnd().split("\r\n").slice(1)),
      lines.slice(1),
    );
    await submit("log-in", { accessKey: acmeKey });
    await shows(/Start a help desk.*No help desk has this access key/);
    await submit("log-in", { accessKey: rivalKey });
    await shows(/Open 1 Late 0 Closed 0 #1 The plan of the rival/);

    assert.deepEqual(
      browser.errors.filter((error) => !error.includes('"source":"network"')),
      [],
    );
    assert.doesNotMatch(output(), /MK_(?!TURN_SLOW)\w+/);
  });

test("the page returns to the first tickets when a deployment changes their order", { skip }, async (t) => {
  const { project, url } = await startHelpdesk(t, []);
  const { shows, click, submit, signUp } = await openPage(t, url);
  await signUp("Acme", "help@acme.test");
  for (let id = 1; id <= 12; id++) {
    // The answer to the last ticket may still come, and clears the form if it has the same subject.
    await submit("open", { subject: `No sound in room ${id}` });
    await shows(new RegExp(`Open ${id} `));
  }
  await click("#older");
  await shows(/#2 .* #1 [^#]* Page 2/);
  const file = join(project, "helpdesk.ts");
  writeFileSync(file, readFileSync(file, "utf8").replace(/\[ticket.status\],\s+order: /, "$&100 - "));
  await shows(/Live .* Closed 0 #1 .* #10 [^#]* Page 1/);
});

test("a second try after a lost answer to the sign-up enters the first try's help desk", { skip }, async (t) => {
  const { url } = await startHelpdesk(t, []);
  const { browser, shows, submit } = await openPage(t, url);
  await shows(/Start a help desk/);
  await browser.evaluate(`{
    const send = fetch;
    let isLost = true;
    window.fetch = async (...args) => {
      const response = await send(...args);
      if (!isLost) return response;
      isLost = false;
      return Response.json({ code: "REJECTED", message: "The answer is lost" }, { status: 409 });
    };
  }`);
  await submit("sign-up", { organisation: "First", email: "help@acme.test" });
  await shows(/The answer is lost/);
  await submit("sign-up", { organisation: "Second" });
  await shows(/First Live/);
});

/** The node is unreachable for the page while the flag is in its storage, so also after a reload. */
const cutOff = `{
  const send = fetch;
  window.fetch = (...args) => (sessionStorage.cut ? Promise.reject(new TypeError("cut")) : send(...args));
}`;

test("forms and buttons keep their work and their focus through outages, and speak to customers", {
  skip,
}, async (t) => {
  const [port] = await freePorts(1);
  const { project, url, printed, stop } = await startHelpdesk(t, ["--page-port", `${port}`]);
  assert.equal(url, `http://localhost:${port}`);
  await printed(/^curl .*signUp -H "authorization: Bearer TOKEN"$/m);
  const { browser, shows, click, submit, signUp } = await openPage(t, url);
  await browser.evaluateInEachPage(cutOff);
  await browser.visit(url);
  await shows(/Start a help desk/);
  await submit("sign-up", { organisation: "Acme", email: "a@b" });
  await shows(/Log in Enter a whole email address/);
  const accessKey = await signUp("Acme", "help@acme.test");

  // A ticket outlasts a reload during an outage, and the user's second try does not double it.
  await browser.evaluate("sessionStorage.cut = 1");
  await fetch(`${url}/nodes/helpdesk`, { method: "DELETE" });
  await submit("open", { subject: "No sound" });
  await shows(/There is no answer yet/);
  await browser.visit(url);
  await shows(/The node does not answer/);
  await submit("open", { subject: "No sound" });
  await browser.evaluate("delete sessionStorage.cut");
  await shows(/Live .*Open 1 Late 0 Closed 0 #1 No sound/);
  await until("the second try has its answer", () => browser.evaluate('document.forms.open.ariaBusy === "false"'));
  await shows(/Open 1 Late/);

  await browser.evaluate('document.querySelector(".work").focus()');
  for (const _ of [1, 2]) await browser.press("Enter");
  await shows(/Spent 0:30 h/);
  await click(".unwork");
  await shows(/Spent 0:15 h/);
  assert.deepEqual(await faintTexts(browser), []);

  // A node with other data is no deletion, and the window keeps its key.
  await stop();
  const other = await startHelpdesk(t, ["--page-port", `${port}`, "--parts", "4", "--data", "data/parts"], project);
  await shows(new RegExp(`No help desk has this access key: ${accessKey}`));
  await other.stop();
  await startHelpdesk(t, ["--page-port", `${port}`], project);
  await shows(/Acme Live .*#1 No sound/);

  await click("#log-out");
  await shows(/Start a help desk/);
  await browser.evaluate("sessionStorage.cut = 1");
  await submit("log-in", { accessKey });
  await shows(/The node does not answer/);
  await click("#log-out");

  // A sign-up that is reloaded before its answer still shows its key.
  await shows(/Start a help desk/);
  await browser.evaluate("sessionStorage.cut = 1");
  await submit("sign-up", { organisation: "Second", email: "help@second.test" });
  await browser.visit(url);
  await browser.evaluate("delete sessionStorage.cut");
  await shows(/Second Live .*Save your access key/);
});

test("without `keep`, a form's second try after a call of unknown outcome takes effect once", { skip }, async (t) => {
  const { url } = await startHelpdesk(t, []);
  const { browser, shows, signUp } = await openPage(t, url);
  const accessKey = await signUp("Acme", "help@acme.test");
  await browser.evaluate(`import("maceken/browser").then(({ browserClient }) => {
    const headers = { authorization: "Bearer ${accessKey}" };
    const org = browserClient("/nodes/helpdesk", { headers, deadlineMs: 3_000 }).orgs("${orgOf(accessKey)}");
    const form = document.body.appendChild(document.createElement("form"));
    const send = fetch;
    window.fetch = async (...args) => {
      const response = await send(...args);
      if (window.isLost && args[0].endsWith("/open")) throw new TypeError("lost");
      return response;
    };
    window.submit = (title, isLost) => new Promise((resolve) => {
      window.isLost = isLost;
      form.onsubmit = (event) => {
        event.preventDefault();
        resolve(org.open(title, "normal").catch((error) => error.certainlyDidNotRun));
      };
      form.requestSubmit();
    });
  })`);
  const submit = (title: string, isLost = false) => browser.evaluate(`submit("${title}", ${isLost})`);
  assert.deepEqual([await submit("First", true), await submit("First", true)], [false, false]);
  assert.deepEqual([await submit("Other"), await submit("First"), await submit("First")], ["2", "1", "3"]);
  await shows(/Open 3 /);
});
