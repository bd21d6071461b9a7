/**
 * Reads the server-sent events of one request for a page's live queries (node/live/listener.ts), and limits how many
 * windows keep such a request open.
 */
import { page } from "./page.ts";
import type { News } from "./question.ts";

/** A browser has six connections to a server with HTTP/1.1, for all its windows. Two are left for calls. */
const maxStreams = 4;

/** All answers have seen `turn`, which is 0 if that is not known. Each item names its query by the position in the request. */
export type PageEvent = [turn: number, ...news: [position: number, ...News][]];

/** Calls `onEvents` for each chunk that arrives, with no events if it is a heartbeat. Resolves at the end, or after an abort. */
export async function readEvents(
  response: Response,
  signal: AbortSignal,
  onEvents: (events: PageEvent[]) => void,
): Promise<void> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ;) {
    const { value: chunk } = await reader.read();
    if (chunk === undefined || signal.aborted) return;
    const lines = (rest + chunk).split("\n");
    rest = lines.pop()!;
    onEvents(lines.filter((line) => line.startsWith("data: ")).map((line) => JSON.parse(line.slice(6))));
  }
}

/**
 * Calls `use` with true while it holds one of the Web Locks that all windows share, and with false if none is free.
 * Without locks, only the window with the focus may stream. `use` must not throw.
 */
export async function withStreamSlot<T>(use: (mayStream: boolean) => Promise<T>, slot = 0): Promise<T> {
  if (slot === maxStreams) return use(false);
  try {
    if (page.document)
      return await page.navigator.locks!.request(`maceken ${slot}`, { ifAvailable: true }, (lock) =>
        lock ? use(true) : withStreamSlot(use, slot + 1),
      );
  } catch {
    // The page has no HTTPS, or the browser blocks site data.
  }
  return use(page.document?.hasFocus() !== false);
}
