/**
 * Prints notes to stderr, in colour on a terminal. The stream is only created for the first note, because most starts
 * have none.
 */
import { styleText } from "node:util";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { notePrinter } from "./notes.ts";

const colours = { info: "cyan", warn: "yellow", error: "red" } as const;

export function notesToStderr(json: boolean): (note: Note) => void {
  let printer: ((note: Note) => void) | undefined;
  return (note) => (printer ??= makePrinter(json))(note);
}

function makePrinter(json: boolean): (note: Note) => void {
  const { stderr } = process;
  // If stderr is closed, notes are lost, but the node continues (fault 40).
  stderr.on("error", () => {});
  const coloured = !json && stderr.isTTY && stderr.hasColors();
  return notePrinter(stderr, {
    json,
    ...(coloured ? { paint: (level, text) => styleText(colours[level], text) } : {}),
  });
}

/** For a node inside of another program: only what somebody should look at. */
export function warningsToStderr(): (note: Note) => void {
  const print = notesToStderr(false);
  return (note) => {
    if (note.level !== "info") print(note);
  };
}
