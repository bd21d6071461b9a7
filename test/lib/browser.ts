/**
 * A real browser without a window, driven over a pipe by the protocol that Chromium has for its developer tools: needs no package.
 * The browser is the one that $CHROMIUM names, or one that is installed under a usual name.
 */
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { pathToFileURL } from "node:url";

const names = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "chrome"];

/** Undefined when there is none. */
export function findBrowser(): string | undefined {
  return [process.env["CHROMIUM"], ...names].find(
    (name) => name !== undefined && spawnSync(name, ["--version"], { stdio: "ignore", timeout: 20_000 }).status === 0,
  );
}

interface Answer {
  readonly id?: number;
  readonly method?: string;
  readonly params?: unknown;
  readonly result?: unknown;
  readonly error?: { readonly message: string };
}

export class Browser {
  readonly #child: ChildProcess;
  readonly #profile: string;
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  readonly #listeners = new Map<string, (params: unknown) => void>();
  #last = 0;
  #session = "";
  /** What pages asked the network or the disk for. */
  readonly requests: string[] = [];
  /** What pages logged as an error, or threw. */
  readonly errors: string[] = [];

  private constructor(child: ChildProcess, profile: string) {
    this.#child = child;
    this.#profile = profile;
    let rest = "";
    (child.stdio[4] as Readable).setEncoding("utf8").on("data", (piece: string) => {
      const messages = (rest + piece).split("\0");
      rest = messages.pop()!;
      for (const message of messages) this.#take(JSON.parse(message) as Answer);
    });
  }

  static async start(program: string, size: { readonly width: number; readonly height: number }): Promise<Browser> {
    const profile = mkdtempSync(join(tmpdir(), "maceken-browser-"));
    const child = spawn(
      program,
      [
        "--headless=new",
        "--no-sandbox",
        "--disable-gpu",
        "--disable-lcd-text",
        "--disable-dev-shm-usage",
        "--no-first-run",
        "--disable-background-networking",
        "--disable-component-update",
        "--disable-sync",
        "--remote-debugging-pipe",
        `--user-data-dir=${profile}`,
      ],
      { stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"] },
    );
    const browser = new Browser(child, profile);
    browser.#listeners.set("Network.requestWillBeSent", (params) =>
      browser.requests.push((params as { request: { url: string } }).request.url),
    );
    browser.#listeners.set("Runtime.exceptionThrown", (params) => browser.errors.push(JSON.stringify(params)));
    browser.#listeners.set("Log.entryAdded", (params) => browser.errors.push(JSON.stringify(params)));
    await browser.#attach({});
    await browser.resize(size);
    return browser;
  }

  async #attach(options: object): Promise<string> {
    this.#session = "";
    const target = (await this.#ask("Target.createTarget", { url: "about:blank", ...options })) as { targetId: string };
    const attached = (await this.#ask("Target.attachToTarget", { ...target, flatten: true })) as { sessionId: string };
    this.#session = attached.sessionId;
    for (const domain of ["Page", "Runtime", "Network", "Log"]) await this.#ask(`${domain}.enable`);
    return target.targetId;
  }

  /** All methods act on a second window during `work`. Returns the function that closes that window. */
  async inNewWindow(work: () => Promise<void>): Promise<() => Promise<unknown>> {
    const first = this.#session;
    const targetId = await this.#attach({ newWindow: true });
    await work().finally(() => (this.#session = first));
    return () => this.#ask("Target.closeTarget", { targetId });
  }

  #take(answer: Answer): void {
    if (answer.id === undefined) this.#listeners.get(answer.method!)?.(answer.params);
    else {
      this.#waiting.get(answer.id)?.(answer);
      this.#waiting.delete(answer.id);
    }
  }

  #ask(method: string, params: object = {}): Promise<unknown> {
    const id = ++this.#last;
    (this.#child.stdio[3] as Writable).write(
      `${JSON.stringify({ id, method, params, ...(this.#session === "" ? {} : { sessionId: this.#session }) })}\0`,
    );
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, ({ result, error }) =>
        error === undefined ? resolve(result) : reject(new Error(`${method}: ${error.message}`)),
      );
    });
  }

  async open(file: string): Promise<void> {
    await this.visit(pathToFileURL(file).href);
  }

  async visit(url: string): Promise<void> {
    const loaded = new Promise<void>((resolve) => this.#listeners.set("Page.loadEventFired", () => resolve()));
    await this.#ask("Page.navigate", { url });
    await loaded;
  }

  /** The value of an expression in the page. */
  async evaluate<T>(expression: string): Promise<T> {
    const { result, exceptionDetails } = (await this.#ask("Runtime.evaluate", {
      expression,
      returnByValue: true,
      awaitPromise: true,
    })) as { result: { value: T }; exceptionDetails?: { exception?: { description?: string } } };
    if (exceptionDetails !== undefined) throw new Error(`${expression}: ${exceptionDetails.exception?.description}`);
    return result.value;
  }

  /** Runs the script at the start of each page that is loaded from now on. */
  async evaluateInEachPage(source: string): Promise<void> {
    await this.#ask("Page.addScriptToEvaluateOnNewDocument", { source });
  }

  /** What a screen reader is told of the page: role and name of each part that has a name, in order. */
  async heard(): Promise<string[]> {
    const { nodes } = (await this.#ask("Accessibility.getFullAXTree")) as {
      nodes: readonly Readonly<Record<"role" | "name" | "description", { readonly value?: string } | undefined>>[];
    };
    const skipped = ["StaticText", "InlineTextBox", "none", "generic"];
    return nodes
      .filter(({ role, name }) => !!name?.value && !skipped.includes(role?.value ?? "none"))
      .map(({ role, name, description }) =>
        [`${role!.value} ${name!.value}`, description?.value].filter(Boolean).join("; "),
      );
  }

  async press(key: string): Promise<void> {
    const codes: Readonly<Record<string, number>> = {
      ArrowUp: 38,
      ArrowDown: 40,
      ArrowLeft: 37,
      ArrowRight: 39,
      Home: 36,
      End: 35,
      Enter: 13,
      Tab: 9,
      Escape: 27,
    };
    const code = codes[key] ?? key.toUpperCase().charCodeAt(0);
    await this.#ask("Input.dispatchKeyEvent", {
      type: "keyDown",
      key,
      windowsVirtualKeyCode: code,
      ...(key.length === 1 ? { text: key } : key === "Enter" ? { text: "\r" } : {}),
    });
    await this.#ask("Input.dispatchKeyEvent", { type: "keyUp", key, windowsVirtualKeyCode: code });
  }

  /** Clicks with the mouse on the element that the expression gives. Further clicks hit the same spot, whatever is there by then. */
  async clickOn(expression: string, count = 1): Promise<void> {
    const spot = await this.evaluate<object>(`{
      const element = ${expression};
      element.scrollIntoView({ block: "nearest" });
      const { x, y, width, height } = element.getBoundingClientRect();
      ({ x: x + width / 2, y: y + height / 2 });
    }`);
    for (let clickCount = 1; clickCount <= count; clickCount++)
      for (const type of ["mousePressed", "mouseReleased"])
        await this.#ask("Input.dispatchMouseEvent", { type, ...spot, button: "left", clickCount });
  }

  /** No code of the page runs until `whileFrozen` is done. */
  async freeze(whileFrozen: () => Promise<void>): Promise<void> {
    await this.#ask("Debugger.enable");
    const paused = new Promise((resolve) => this.#listeners.set("Debugger.paused", resolve));
    const resumed = this.evaluate("debugger");
    await paused;
    await whileFrozen();
    await this.#ask("Debugger.disable");
    await resumed;
  }

  /** Moves the mouse to a point of the window, and with `clicks` clicks whatever is there. */
  async point({ x, y }: { readonly x: number; readonly y: number }, clicks = false): Promise<void> {
    await this.#ask("Input.dispatchMouseEvent", { type: "mouseMoved", x, y });
    for (const type of clicks ? ["mousePressed", "mouseReleased"] : [])
      await this.#ask("Input.dispatchMouseEvent", { type, x, y, button: "left", clickCount: 1 });
  }

  async resize(size: { readonly width: number; readonly height: number }): Promise<void> {
    await this.#ask("Emulation.setDeviceMetricsOverride", { ...size, deviceScaleFactor: 1, mobile: false });
  }

  /** For a test's own server with a self-signed certificate. */
  async acceptAnyCertificate(): Promise<void> {
    await this.#ask("Security.setIgnoreCertificateErrors", { ignore: true });
  }

  async prefersDark(isDark: boolean): Promise<void> {
    await this.#ask("Emulation.setEmulatedMedia", {
      features: [{ name: "prefers-color-scheme", value: isDark ? "dark" : "light" }],
    });
  }

  /** A screenshot. WebP is lossy, and much smaller. */
  async picture(format: "png" | "webp" = "png"): Promise<Buffer> {
    const { data } = (await this.#ask("Page.captureScreenshot", { format })) as { data: string };
    return Buffer.from(data, "base64");
  }

  async close(): Promise<void> {
    if (this.#child.exitCode === null && this.#child.kill("SIGKILL")) await once(this.#child, "exit");
    // Its helper processes outlive it for a moment, and still write.
    for (let tries = 1; ; tries++) {
      try {
        return rmSync(this.#profile, { recursive: true, force: true });
      } catch (error) {
        if (tries === 50) throw error;
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
    }
  }
}
