/**
 * Goal: the chat of `maceken new --with agent` gives one clean answer and does each tool's work once, whenever it is killed, reloaded or deployed, and
 * shows no text that a restart forgets. Method: the packed package makes the project, and Chromium uses its page. MODEL_URL leads to a model in this
 * process, which marks each word with the number of its try, and which the test can hold. A tool waits after its work while a file exists. With
 * MACEKEN_PICTURES=FOLDER, pictures of the page are saved there.
 */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import {
  type Answer,
  listenOnLoopback,
  preparedAnswer,
  type Request,
  standInModel,
} from "../../create-maceken/with/agent/stand-in-model.ts";
import { Browser, findBrowser } from "../lib/browser.ts";
import { installedProject, packInto, repository } from "../lib/consumer-project.ts";
import { faintTexts } from "../lib/contrast.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";

const chromium = findBrowser();
assert.ok(chromium !== undefined || process.env["CI"] === undefined, "Chromium is not installed");

const root = scratchDirectory("agent");
const folder = join(root, "chat");
const maceken = "node_modules/maceken/dist/bundle/maceken.js";
const { NODE_TEST_CONTEXT: _, NODE_OPTIONS: __, MODEL_URL: ___, HOST: ____, CHAT_DATA: _____, ...env } = process.env;

before(async () => {
  const packages = ["ai", "@ai-sdk", "esbuild", "react", "react-dom", "zod", "@types", "markdown-it"];
  installedProject(root, packInto(root), packages);
  await runNode([maceken, "new", "chat", "--with", "agent"], root);
  renameSync(join(root, "node_modules"), join(folder, "node_modules"));
});

/** Returns what it has printed, and fails unless it ends with 0. */
async function runNode(args: readonly string[], cwd = folder): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { cwd, env }).catch(
    (error: { stdout: string; stderr: string }) => assert.fail(error.stdout + error.stderr),
  );
  return stdout + stderr;
}

const read = (file: string): string => (existsSync(join(folder, file)) ? readFileSync(join(folder, file), "utf8") : "");
const linesIn = (file: string): number => read(file).split("\n").length - 1;

function edit(file: string, from: string, to: string): void {
  assert.ok(read(file).includes(from), `${file} has ${from}`);
  writeFileSync(join(folder, file), read(file).replace(from, to));
}

/** The project's server, as one of its scripts starts it. */
class Server {
  /** What all its processes have printed. */
  said = "";
  port = 0;
  #child: ChildProcess | undefined;

  async start(script: "dev" | "start", more: Readonly<Record<string, string>> = {}): Promise<void> {
    this.port ||= (await freePorts(1))[0]!;
    const { scripts } = JSON.parse(read("package.json")) as { scripts: Record<string, string> };
    const child = spawn(process.execPath, scripts[script]!.split(" ").slice(1), {
      cwd: folder,
      env: { ...env, PORT: String(this.port), ...more },
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    this.#child = child;
    const start = this.said.length;
    for (const output of [child.stdout, child.stderr]) output.on("data", (bytes: Buffer) => (this.said += bytes));
    const listens = (): boolean => {
      assert.equal(child.exitCode, null, this.said);
      return this.said.includes("Open http", start);
    };
    await until("the server listens", listens, () => this.said);
  }

  async kill(signal = "SIGKILL"): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null) return;
    process.kill(-child.pid!, signal);
    await once(child, "close");
  }
}

/** A model whose stories are different in each try. To other messages it answers as the project's stand-in does. */
class Model {
  readonly requests: Request[] = [];
  readonly stories: string[] = [];
  isHeld = false;
  /** The length of the next story. */
  words = 0;

  listen(): Promise<string> {
    const pause = async (): Promise<void> => {
      do await delay(5, undefined, { ref: false });
      while (this.isHeld);
    };
    return listenOnLoopback(standInModel((request) => this.#answer(request), pause));
  }

  #answer(request: Request): Answer {
    this.requests.push(request);
    if (request.messages.at(-1)!.content === "A footnote") return { text: "See [the note](#fn1)." };
    if (request.messages.at(-1)!.content === "Break") throw new Error("the model is broken");
    if (request.messages.at(-1)!.content !== "A story") return preparedAnswer(request);
    const text = Array.from({ length: this.words }, (_, at) => `try${this.stories.length}-word${at}`).join(" ");
    this.stories.push(text);
    return { text };
  }
}

/** So long that the test always interrupts it. */
const endlessWords = 100_000;

describe("the chat in Chromium", { skip: chromium === undefined }, () => {
  const server = new Server();
  const model = new Model();
  let modelUrl: string;
  let browser: Browser;
  let visits = 0;

  before(async () => {
    modelUrl = `${(await model.listen()).replace("//", "//secret-key@")}?model=storyteller`;
    browser = await Browser.start(chromium!, { width: 1_100, height: 720 });
  });
  after(async () => {
    await browser.close();
    await server.kill();
  });

  const start = (): Promise<void> => server.start("start", { MODEL_URL: modelUrl });
  const texts = (selector: string): Promise<string[]> =>
    browser.evaluate(
      `[...document.querySelectorAll(${JSON.stringify(selector)})].map((each) => each.textContent).filter(Boolean)`,
    );
  async function shows(selector: string, pattern = /./): Promise<void> {
    let page = "";
    const isShown = async (): Promise<boolean> => {
      page = (await texts("body")).join().slice(-1_000);
      return (await texts(selector)).some((text) => pattern.test(text));
    };
    await until(`${selector} ${pattern}`, isShown, () => `${page}\n${server.said}`);
  }
  async function click(selector: string): Promise<void> {
    await shows(`${selector}:not(:disabled)`);
    await browser.evaluate(`document.querySelector(${JSON.stringify(selector)}).click()`);
  }
  async function say(text: string): Promise<void> {
    await shows("#send:not(:disabled)");
    await browser.evaluate(
      `document.querySelector("textarea").focus(), document.execCommand("insertText", false, ${JSON.stringify(text)})`,
    );
    await browser.press("Enter");
    await shows(".user", new RegExp(`^${text}$`));
  }
  /** Loads the page again. A different query makes the browser do so although the hash stays. */
  async function load(hash?: string): Promise<void> {
    const chat = hash ?? (await browser.evaluate<string>("location.hash"));
    await browser.visit(`http://localhost:${server.port}/?${++visits}${chat}`);
    await shows("#connection", /connected/);
    if (chat !== "") await shows(".user");
  }
  async function kill(signal?: string): Promise<void> {
    await server.kill(signal);
    await shows("#connection.away");
  }
  const ends = (): Promise<void> => shows("#send:not(:disabled)");

  let version = 1;
  /** The new version has another field, and another statement in the function that is suspended. */
  async function deploy(): Promise<void> {
    edit("chat.ts", `version: ${version}`, `version: ${++version}`);
    edit("chat.ts", "  saidAt = 0;", `  saidAt = 0;\n  steps${version} = 0;`);
    edit("chat.ts", "    this.history.push(...reply.messages);", `$&\n    this.steps${version}++;`);
    await runNode([maceken, "upgrade", "--dry-run", "--strict", "data/chat", "chat.ts"]);
    await kill("SIGTERM");
  }

  async function savePictures(name: string): Promise<void> {
    const pictures = process.env["MACEKEN_PICTURES"];
    if (pictures === undefined) return;
    writeFileSync(join(pictures, `agent-${name}.png`), await browser.picture());
  }

  test("it runs at once on the stand-in, says so, and survives its own kill button", async (t) => {
    t.after(() => server.kill());
    await server.start("dev");
    await load("");
    await shows("#model", /^Stand-in model/);
    await savePictures("new");
    await click("[role=log] button");
    await shows(".assistant", /not a language model/);
    await click("#kill");
    await shows("#connection.away");
    await shows("#connection", /connected/);
    await ends();
    const answers = await texts(".assistant");
    assert.equal(answers.length, 1);
    assert.match(answers[0]!, /^[\w ]+\. I am not a language model[^]*whenever you kill the server\.$/);
    assert.equal(answers[0]!.split("language model").length, 2);

    await click("nav a");
    await say("Where is order 5");
    await shows(".assistant", /The tool says: Order 5: a teapot/);
    await say("Refund order 5");
    await shows("nav a", /waits for you\s+Where is order 5/);
    await savePictures("wide");

    const narrow = await Browser.start(chromium!, { width: 360, height: 720 });
    const wide = browser;
    t.after(() => {
      browser = wide;
      return narrow.close();
    });
    const hash = await wide.evaluate<string>("location.hash");
    browser = narrow;
    await load(hash);
    await shows("#decline");
    await savePictures("narrow");
    assert.ok(await narrow.evaluate("document.documentElement.scrollWidth <= innerWidth"));
    await click("#decline");
    browser = wide;
    await shows(".tool.skipped", /declined/);
    await ends();
    await browser.evaluate("void (window.confirm = () => true)");
    await click("#delete");
    await until("one chat is left", async () => (await texts("nav a")).length === 2);
    assert.equal(existsSync(join(folder, "data/shop")), false);
  });

  test("an answer that is killed, reloaded and deployed is one clean answer, and no shown text is forgotten", async (t) => {
    const waitsForTest = `(async () => {
      const { existsSync } = await import("node:fs");
      await appendFile("tool-tries", "\\n");
      while (existsSync("hold")) await sleep(10);
    })()`;
    edit("stand-in-shop.ts", "sleep(3_000)", waitsForTest);
    await start();
    await load("");
    await shows("#model", /^Model: storyteller at 127/);
    model.words = endlessWords;
    await say("A story");

    const interruptions = [kill, kill, deploy, kill, kill];
    for (const [round, interrupt] of interruptions.entries()) {
      await shows(".assistant", new RegExp(`^try${round}-word0 .*word${20 + 10 * round} `));
      if (round === 1) {
        const [earlier] = await texts(".assistant");
        await load();
        assert.ok((await texts(".assistant"))[0]!.startsWith(earlier!), "a reload finds the answer where it was");
      }
      await browser.evaluate(`window.seen = [], new MutationObserver(
        () => seen.push(document.querySelector(".assistant").textContent.slice(0, 5000))
      ).observe(document.body, { subtree: true, childList: true, characterData: true })`);
      await interrupt();
      const [shown] = await texts(".assistant");

      // Until the next try sends a word, the node has only what it has recovered.
      model.isHeld = true;
      if (round === interruptions.length - 1) model.words = 50;
      await start();
      await until("the model is asked again", () => model.stories.length === round + 2);
      if (round % 2 === 1) await load();
      else await shows("#connection", /connected/);
      const [recovered] = await texts(".assistant");
      t.diagnostic(`${shown!.length} characters were shown, and ${recovered!.length} recovered`);
      assert.ok(recovered!.startsWith(shown!) && model.stories[round]!.startsWith(recovered!), recovered);

      model.isHeld = false;
      await shows(".assistant", new RegExp(`try${round + 1}-`));
      for (const text of await browser.evaluate<string[]>("window.seen ?? []"))
        assert.ok(
          model.stories.some((story) => story.startsWith(text)),
          text,
        );
    }
    await ends();
    assert.equal(model.stories.length, interruptions.length + 1);
    assert.deepEqual(await texts("[role=log] > *"), ["A story", model.stories.at(-1)]);

    await say("Where is order 1");
    await ends();
    const sent = model.requests.at(-2)!.messages.map(({ content }) => content);
    assert.deepEqual(sent.slice(1), ["A story", model.stories.at(-1), "Where is order 1"]);
  });

  const refunds = (): number => readdirSync(join(folder, "data/shop/refunds")).length;
  const holdTools = (): void => writeFileSync(join(folder, "hold"), "");
  const releaseTools = (): void => rmSync(join(folder, "hold"));
  const toolWaits = (tries: number): Promise<void> =>
    until(
      `try ${tries} of a tool`,
      () => linesIn("tool-tries") === tries,
      () => server.said,
    );

  test("a refund is paid once, after kills and deployments during its approval and during its work", async () => {
    await load("");
    const asked = model.requests.length;
    await say("Refund order 17");
    for (const interrupt of [kill, deploy]) {
      await shows("#approve");
      await interrupt();
      await start();
      await load();
    }
    assert.equal(linesIn("tool-tries"), 0);

    // The user approves while the server is away.
    holdTools();
    await kill();
    await click("#approve");
    await start();
    for (const [round, interrupt] of [kill, deploy].entries()) {
      await toolWaits(round + 1);
      await shows(".tool.running");
      await interrupt();
      await start();
      await load();
    }
    await toolWaits(3);
    releaseTools();
    await ends();
    const result = "Refunded 2400 cents for order 17.";
    assert.deepEqual(await texts(".tool p, .assistant"), [
      "I will refund it, if you agree.",
      result,
      `The tool says: ${result}`,
    ]);
    assert.deepEqual([refunds(), model.requests.length - asked], [1, 2]);
  });

  test("a mail, which has no idempotency key, is sent once, and the model learns that its outcome is unknown", async () => {
    holdTools();
    await say("Mail the customer");
    await toolWaits(4);
    await kill();
    await start();
    await load();
    await shows(".assistant", /The tool says: Interrupted: the mail may have been sent/);
    await ends();
    assert.equal(linesIn("data/shop/mails.jsonl"), 1);
  });

  test("Stop lets a tool finish, also across a kill, and cancels the model at once", async () => {
    await say("Refund order 18");
    await click("#approve");
    await toolWaits(5);
    await click("#stop");
    await shows("#stop", /Stopping/);
    await kill();
    await start();
    await toolWaits(6);
    const asked = model.requests.length;
    releaseTools();
    await ends();
    assert.deepEqual((await texts(".tool p, .assistant, .notice")).slice(-2), [
      "Refunded 2400 cents for order 18.",
      "Stopped.",
    ]);
    assert.deepEqual([refunds(), model.requests.length], [2, asked]);

    model.words = endlessWords;
    await say("A story");
    await shows(".assistant", /word20 /);
    await click("#stop");
    await ends();
    const stopped = await texts("[role=log] > *");
    assert.ok(model.stories.at(-1)!.startsWith(stopped.at(-2)!));
    await kill();
    await start();
    await load();
    assert.deepEqual(await texts("[role=log] > *"), stopped);
    assert.equal(model.requests.length, asked + 1);
  });

  test("a text that cannot be sent waits, a draft stays, and the focus and the view follow the user", async () => {
    const box = 'document.querySelector("textarea")';
    const type = async (text: string): Promise<void> => {
      await browser.evaluate(`${box}.focus(), document.execCommand("insertText", false, "${text}")`);
      await browser.press("Enter");
    };
    const hasFocus = (): Promise<boolean> => browser.evaluate(`document.activeElement === ${box}`);
    await load("");
    await type("Refund order 19");
    await type("yes please");
    await shows("#approve:not([aria-disabled])");
    await browser.press("Enter");
    await shows("[role=alert]", /Approve or decline first/);
    const hash = await browser.evaluate<string>("location.hash");
    await click("nav a:last-of-type");
    await shows(".user", /^(?!Refund order 19)/);
    assert.equal(await browser.evaluate(`${box}.value`), "");
    await browser.evaluate(`location.hash = "${hash}"`);
    await shows("#approve:not([aria-disabled])");
    assert.equal(await browser.evaluate(`${box}.value`), "yes please");

    await browser.clickOn('document.querySelector("#approve")', 2);
    await shows(".tool.done");
    await ends();
    assert.deepEqual([await texts("[role=alert]"), await hasFocus(), refunds()], [[], true, 3]);

    await browser.resize({ width: 1_100, height: 300 });
    await browser.evaluate('document.querySelector("section").scrollTop = -40');
    await browser.clickOn('document.querySelector("#send")');
    await shows(".user", /yes please/);
    await ends();
    assert.deepEqual(
      [await browser.evaluate('document.querySelector("section").scrollTop'), await hasFocus()],
      [0, true],
    );
    await browser.resize({ width: 1_100, height: 720 });

    await say("Refund order 20");
    await shows("#approve");
    await type("Too much");
    await click("#explain");
    await shows(".tool.skipped", /The reason: Too much/);
    await say("A footnote");
    await ends();
    await click(".assistant a");
    assert.equal(await browser.evaluate("location.hash"), hash);
    await say("Break");
    await shows(".failure", /^The assistant could not finish its answer\.$/);
    assert.doesNotMatch(await browser.evaluate("document.body.innerText"), /effect|think/);
    assert.deepEqual(await faintTexts(browser), []);

    await load("");
    await say(`${"a".repeat(75)}😀👨‍👩‍👧 and more`);
    await shows("nav a[aria-current=true]", /^\s*a{75}😀$/);
    await savePictures("emoji");
    await ends();
  });

  test("the provider's key is neither stored nor printed, and the page has thrown nothing", async () => {
    await server.kill();
    const files = readdirSync(join(folder, "data/chat"), { recursive: true, withFileTypes: true });
    const stored = files.filter((file) => file.isFile()).map((file) => readFileSync(join(file.parentPath, file.name)));
    assert.ok(stored.some((bytes) => bytes.includes("Refund order 18")));
    assert.ok(![server.said, ...stored].some((bytes) => bytes.includes("secret-key")));
    assert.deepEqual(
      browser.errors.filter((error) => !error.includes('"source":"network"')),
      [],
    );
  });
});

test("the project's own tests pass, and its types", async () => {
  const printed = await runNode(["--import", "maceken/register", "--test", "--test-reporter=spec"]);
  assert.match(printed, /pass 28\n/);
  await runNode([join(repository, "node_modules/typescript/bin/tsc")]);
});
