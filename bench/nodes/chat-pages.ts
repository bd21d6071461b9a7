/** The pages of `npm run bench -- streams`, as a process. Each is a client of `maceken/browser` with one live query. */
import { subscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { type BrowserClient, browserClient } from "#maceken/browser/browser.js";
import { pause } from "../lib/case.ts";
import { obey } from "../lib/obey.ts";
import { sharedClockMs, token } from "../programs/tokens.ts";
import type { Chats } from "./chat.ts";

/** Shows one conversation, and notes when each of its tokens appears. */
class Page {
  readonly shownMs: number[] = [];
  readonly close: () => void;
  readonly #chat: ReturnType<BrowserClient<Chats>["chats"]>;
  #onChange = (): void => {};

  constructor(port: number, key: string) {
    this.#chat = browserClient<Chats>(`http://127.0.0.1:${port}`).chats(key);
    const view = this.#chat.view.live();
    this.close = view.subscribe(() => {
      const tokens = (view.now().value?.draft.length ?? 0) / token.length;
      for (const nowMs = sharedClockMs(); this.shownMs.length < tokens;) this.shownMs.push(nowMs);
      this.#onChange();
    });
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await new Promise<void>((resolve) => (this.#onChange = resolve));
  }

  get isFresh(): boolean {
    return this.#chat.view.live().now().isFresh;
  }
}

const pages = new Map<string, Page>();
const sockets: Socket[] = [];
subscribe("undici:client:connected", (event) => sockets.push((event as { socket: Socket }).socket));

obey({
  async open({ port, keys }: { port: number; keys: string[] }): Promise<void> {
    for (let from = 0; from < keys.length; from += 50)
      await Promise.all(
        keys.slice(from, from + 50).map((key) => {
          const page = new Page(port, key);
          pages.set(key, page);
          return page.until(() => page.isFresh);
        }),
      );
  },
  /** Another client adds a token. Returns the time from its request until the page shows the token. */
  async change({ port, key }: { port: number; key: string }): Promise<number> {
    const page = pages.get(key)!;
    const count = page.shownMs.length;
    const beginMs = sharedClockMs();
    const headers = { "content-type": "application/json" };
    await (await fetch(`http://127.0.0.1:${port}/${key}/add`, { method: "POST", headers, body: "[]" })).text();
    await page.until(() => page.shownMs.length > count);
    return page.shownMs[count]! - beginMs;
  },
  /** Waits until each page shows all tokens, and returns when it showed them. */
  async shown({ keys, tokens }: { keys: string[]; tokens: number }): Promise<number[][]> {
    const chosen = keys.map((key) => pages.get(key)!);
    for (const page of chosen) await page.until(() => page.shownMs.length === tokens);
    return chosen.map(({ shownMs }) => shownMs);
  },
  /** All bytes that have arrived over TCP, with the heads of responses and the framing of chunks. */
  receivedBytes: () => sockets.reduce((sum, { bytesRead }) => sum + bytesRead, 0),
  async close(): Promise<void> {
    for (const page of pages.values()) page.close();
    pages.clear();
    await pause(100);
  },
});
