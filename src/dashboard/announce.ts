/**
 * For people who use a screen reader or a keyboard: announces what changes, and keeps an update from taking the focus
 * away.
 */
import { useLayoutEffect } from "preact/hooks";

const announceMs = 10_000;

/** Adds a text to the hidden ARIA live region, for screen readers. A text is not repeated twice in a row. */
export function announce(text: string): void {
  const said = document.getElementById("said")!;
  if (said.lastChild?.textContent === text) return;
  const line = document.createElement("p");
  line.textContent = text;
  said.append(line);
  setTimeout(() => line.remove(), announceMs);
}

function focusOn(element: HTMLElement | null | undefined): void {
  if (!element) return;
  if (element.tabIndex < 0) element.tabIndex = -1;
  element.focus();
}

/** Moves the focus to the start of a view: its title, or the requested path in the state. */
export function focusTitle(): void {
  focusOn(document.querySelector<HTMLElement>("main .path") ?? document.querySelector<HTMLElement>("main h2, main h1"));
}

/**
 * An update may remove or move the focused element, and the browser then resets the focus to the top of the page. Call this in the
 * component that changes: it focuses the row that is now at the same position, or the title if there is none.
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
    // If the cell itself had the focus, screen readers would treat the table as a form.
    else focusOn(next.querySelector<HTMLElement>("summary, code, th > span"));
  });
}
