/**
 * The logger. Prints notes (log messages), one line each: `12:34:56.789 warn MK_… service: message key=value`, or as JSON lines. It
 * never waits: if the reader is slow or gone, notes are dropped, but turns go on. Notes do not wait until
 * their turn is durable, and nothing depends on them.
 */
import { styleText } from "node:util";
import { formatName } from "../../base/service-key.ts";
import { asText, visibleLine, visibleText } from "../../base/visible-text.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { formatNames } from "./format-names.ts";
import { programFrames, withoutNodeFrames } from "./program-frames.ts";

export interface NoteOutput {
  write(text: string): unknown;
  /** Bytes written that the reader has not taken yet. */
  readonly writableLength: number;
}

export interface NotePrinterOptions {
  readonly json?: boolean;
  /** Colours a word of the line. */
  readonly paint?: (level: Note["level"], text: string) => string;
  readonly now?: () => Date;
  /** The number of the part that this process runs, if other parts share its output. */
  readonly part?: number | undefined;
}

/** Notes are dropped while more output than this is unread. The next line that is printed says how many were dropped. */
const maxPendingBytes = 1024 * 1024;
const maxValueLength = 500;

export function notePrinter(output: NoteOutput, options: NotePrinterOptions = {}): (note: Note) => void {
  const now = options.now ?? (() => new Date());
  const format = (note: Note): string =>
    options.json === true
      ? jsonLine(withPaths(note), now(), options.part)
      : textLine(withPaths(note), now().toISOString(), options.part, options.paint);
  let missed = 0;
  return (note) => {
    if (output.writableLength > maxPendingBytes) {
      missed++;
      return;
    }
    let text = format(note);
    if (missed > 0) {
      text = format({ level: "warn", message: `${missed} notes were dropped because the output was blocked` }) + text;
      missed = 0;
    }
    output.write(text);
  };
}

function jsonLine({ level, code, service, message, fields }: Note, now: Date, part: number | undefined): string {
  const line = { time: now.toISOString(), level, part, code, service, message, fields: fields && plain(fields) };
  return `${visibleText(JSON.stringify(line))}\n`;
}

const fieldsWithNames: ReadonlySet<string> = new Set(["handler", "input", "lane", "path"]);

/** How the note about a failed handler begins. If the note has a code, the error is MaceKen's, and may name keys too. */
const failedTry = /^[\w.-]+ failed \(try \d+\): /;

/** Only the program's own notes name a service, and their text is the program's. */
function withPaths(note: Note): Note {
  const { code, service, message, fields } = note;
  if (service !== undefined) return { ...note, service: formatName(service) };
  const failure = code === undefined ? "" : (failedTry.exec(message)?.[0] ?? "");
  const format = ([name, value]: [string, unknown]) => [
    name,
    typeof value === "string" && fieldsWithNames.has(name) ? formatNames(value) : value,
  ];
  const text = formatNames(failure) + formatNames(visibleLine(message.slice(failure.length)));
  return {
    ...note,
    message: message.includes(".-") ? text : message,
    ...(fields && { fields: Object.fromEntries(Object.entries(fields).map(format)) }),
  };
}

function textLine(
  { level, code, service, message, fields }: Note,
  time: string,
  part: number | undefined,
  paint = (_: Note["level"], text: string): string => text,
): string {
  const text = visibleLine(message);
  let line = `${time} ${paint(level, level.padEnd(5))} ${part === undefined ? "" : `[part ${part}] `}${code === undefined ? "" : `${visibleLine(code)} `}${service === undefined ? "" : `${visibleLine(service)}: `}${text}`;
  let stack: string | undefined;
  let remedy: string | undefined;
  for (const [key, value] of Object.entries(fields ?? {})) {
    if (value === undefined) continue;
    if (key === "stack") stack = asText(value);
    else if (key === "remedy") remedy = visibleLine(asText(value));
    else line += ` ${key === "lane" ? "from" : visibleLine(key)}=${show(value)}`;
  }
  // An error that has a remedy explains itself: where MaceKen noticed it is of no interest.
  const frames =
    level !== "info" && stack !== undefined
      ? visibleText(withoutNodeFrames(programFrames(stack, remedy === undefined ? undefined : "")))
      : "";
  const advice = remedy === undefined ? "" : `    remedy: ${remedy}`;
  return [line, frames, advice, ""].filter((piece, i) => piece !== "" || i === 3).join("\n");
}

function show(value: unknown): string {
  const text = typeof value === "string" ? value : (JSON.stringify(plain(value)) ?? asText(value));
  const short = text.length > maxValueLength ? `${text.slice(0, maxValueLength)}…` : text;
  return typeof value === "string" && /[\s"=]/.test(short) ? visibleText(JSON.stringify(short)) : visibleLine(short);
}

/** Converts fields to plain JSON data. Parts that JSON cannot show become text or `…`. */
function plain(value: unknown): unknown {
  const seen = new Set<object>();
  try {
    return JSON.parse(
      JSON.stringify(value, (_, part: unknown) => {
        if (typeof part === "bigint") return String(part);
        if (typeof part !== "object" || part === null) return part;
        if (seen.has(part)) return "…";
        seen.add(part);
        if (part instanceof Map || part instanceof Set) return [...part];
        return part instanceof Error ? `${part.name}: ${part.message}` : part;
      }) ?? "null",
    ) as unknown;
  } catch {
    return "…";
  }
}

const colours = { info: "cyan", warn: "yellow", error: "red" } as const;

/** Prints in colour on a terminal. The stream is only created for the first note, because most starts have none. */
export function notesToStderr(json: boolean, part?: number): (note: Note) => void {
  let printer: ((note: Note) => void) | undefined;
  return (note) => (printer ??= makePrinter(json, part))(note);
}

/** If stderr is closed, notes are lost, but the node continues. */
function ignoreClosedStream(): void {}

function makePrinter(json: boolean, part: number | undefined): (note: Note) => void {
  const { stderr } = process;
  // All nodes of a process share one listener, because none of them removes it.
  if (!stderr.listeners("error").includes(ignoreClosedStream)) stderr.on("error", ignoreClosedStream);
  const coloured = !json && stderr.isTTY && stderr.hasColors();
  const paint = (level: Note["level"], text: string): string => (coloured ? styleText(colours[level], text) : text);
  return notePrinter(stderr, { json, part, paint });
}

/** Prints only warnings and errors, for a node that is embedded in another program. */
export function warningsToStderr(): (note: Note) => void {
  const print = notesToStderr(false);
  return (note) => {
    if (note.level !== "info") print(note);
  };
}
