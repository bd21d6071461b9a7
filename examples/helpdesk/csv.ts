// Tickets as CSV (RFC 4180).
import type { TicketRow } from "./helpdesk.ts";

/** The byte order mark makes Excel read the file as UTF-8. */
const header = "\ufeffid,title,priority,status,opened,minutes\r\n";

export function toCsv(tickets: readonly TicketRow[], { hasHeader }: { hasHeader: boolean }): string {
  const lines = tickets.map(({ id, title, priority, status, openedAt, minutes }) =>
    [id, asText(title), priority, status, new Date(openedAt).toISOString(), `${minutes}\r\n`].join(","),
  );
  return (hasHeader ? header : "") + lines.join("");
}

/**
 * A spreadsheet runs a cell that begins with =, +, - or @ as a formula, even in quotes. An apostrophe prevents that. In many countries, a
 * spreadsheet also begins a new cell after a semicolon or a tab.
 */
function asText(text: string): string {
  const withoutFormulas = text.replace(/(^|[;\t\r\n])(?=[\s"]*[=+\-@])/g, "$1'");
  return `"${withoutFormulas.replaceAll('"', '""')}"`;
}
