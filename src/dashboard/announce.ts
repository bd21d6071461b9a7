/**
 * For people who use a screen reader or a keyboard: announces what changes, and keeps an update from taking the focus
 * away.
 */
import { useLayoutEffect } from "preact/hooks";

const announceMs = 10_000;

/** Says something when the voice has finished its sentence, but not twice in a row. Nothing is seen of it. */
export function announce(text: string): void {
  const said = document.getElementById("said")!;
  if (said.lastChild?.textContent === text) return;
  const line = document.createElement("p");
  line.textContent = text;
  said.append(line);
  setTimeout(() => line.remove(), announceMs);
}

function focusOn(element: HTMLElement | null | undefined): void {
  if (element === null || element === undefined) return;
  if (element.tabIndex < 0) element.tabIndex = -1;
  element.focus();
}

/** Where somebody begins to read a view: its title, or the place in the state that was asked for. */
export function focusTitle(): void {
  focusOn(document.querySelector<HTMLElement>("main .path") ?? document.querySelector<HTMLElement>("main h2, main h1"));
}

/**
 * An update may remove or move what has the focus, and the browser then begins again at the top of the page. Call this in the
 * component that changes: the row that has taken the place gets the focus, or the title if there is none.
 */
export function useKeptFocus(): void {
  const focused = document.activeElement as HTMLElement | null;
  const row = focused?.closest("tbody tr, ol > li");
  const rows = row?.parentElement;
  const at = rows ? Array.from(rows.children).indexOf(row!) : -1;
  useLayoutEffect(() => {
    if (focused === null || focused === document.body || document.activeElement !== document.body) return;
    if (focused.isConnected) return focused.focus({ preventScroll: true });
    const next = rows?.isConnected ? rows.children[Math.min(at, rows.children.length - 1)] : undefined;
    if (next === undefined) focusTitle();
    // Not the cell itself: readers would take the table for a form.
    else focusOn(next.querySelector<HTMLElement>("summary, code, th > span"));
  });
}
