/** Reads scripts and files of settings that were saved on Windows: decodes UTF-16, and removes the line end that they leave on a value. */
import { existsSync } from "node:fs";

/** A path that exists with its line end keeps it: a node that was first started from such a script has its data there. */
export function withoutLineEnd(text: string): string {
  const clean = text.replace(/[\r\n]+$/, "");
  return clean === text || existsSync(text) ? text : clean;
}

/** The same for each option that is a text. */
export function withoutLineEnds<T extends object>(options: T): T {
  const cleaned = Object.entries(options).flatMap(([name, value]) =>
    typeof value === "string" && withoutLineEnd(value) !== value ? [[name, withoutLineEnd(value)]] : [],
  );
  return cleaned.length === 0 ? options : { ...options, ...Object.fromEntries(cleaned) };
}

/** Decodes a file of settings in UTF-8, or in UTF-16 as PowerShell and Notepad write it, in which every other byte is zero. */
export function decodeSettings(bytes: Buffer): string {
  if (bytes.length % 2 === 1 || !bytes.includes(0)) return bytes.toString();
  const isBigEndian = bytes[0] === 0xfe || bytes[0] === 0;
  return (isBigEndian ? bytes.swap16() : bytes).toString("utf16le");
}
