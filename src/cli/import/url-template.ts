/** The URL of an import, whose placeholders are filled from each row. No value can add or remove a segment of the path. */
import { MaceKenError } from "../../base/error.ts";

const placeholder = /\{([^{}]*)\}/g;
/** Stands for a placeholder while the URL is parsed. It is valid in a host, a path and a query, and stays as it is. */
const marker = "maceken0placeholder";
const example = "Write it in single quotes, as in 'http://localhost:8080/orgs/{org}/add'.";

export class UrlTemplate {
  readonly origin: URL;
  /** The path and the query, with their placeholders. */
  readonly target: string;
  /** The names of the placeholders. One that is used twice is here twice. */
  readonly columns: readonly string[];
  readonly #pieces: readonly string[];

  /** Errors: MK_USAGE. */
  constructor(text: string) {
    const refuse = (why: string, remedy = example): MaceKenError =>
      new MaceKenError("MK_USAGE", `the URL ${why}`, { remedy });
    this.columns = Array.from(text.matchAll(placeholder), ([, name]) => name!.trim());
    const marked = text.replace(placeholder, marker);
    if (!/^https?:\/\//i.test(marked) || !URL.canParse(marked)) throw refuse("is not a valid http or https URL");
    if (/[{}]/.test(marked) || this.columns.includes("")) throw refuse("has a brace that is not part of a {column}");
    const url = new URL(marked);
    if (url.username !== "" || url.password !== "")
      throw refuse("has a user or a password", "Send them with --header 'authorization: …'.");
    this.origin = new URL(url.origin);
    this.#pieces = (url.pathname + url.search).split(marker);
    if (this.#pieces.length !== this.columns.length + 1)
      throw refuse("may have placeholders only in its path and query");
    const segments = url.pathname.split("/").slice(1);
    if (segments.length < 2 || segments.includes(""))
      throw refuse("needs a service or a key, and a message, and no empty segment");
    const mistaken = segments.find((segment) => /^:\w+$/.test(segment) || segment.includes(`$${marker}`));
    if (mistaken !== undefined) throw refuse("writes a placeholder with : or $, and not as {column}");
    this.target = this.#pieces.map((piece, i) => (i === 0 ? piece : `{${this.columns[i - 1]}}${piece}`)).join("");
  }

  /** Why a row with these values cannot be sent; undefined if it can. */
  refusal(values: readonly unknown[]): string | undefined {
    for (const [i, value] of values.entries()) {
      const fault = faultOf(value);
      if (fault !== undefined) return `{${this.columns[i]}} is ${fault}`;
    }
    return undefined;
  }

  /** The first placeholder whose value begins or ends with white space, which a spreadsheet does not show. */
  paddedColumn(values: readonly unknown[]): string | undefined {
    return this.columns.find((_, i) => {
      const value = values[i];
      return typeof value === "string" && value !== value.trim() && value.trim() !== "";
    });
  }

  /** The values must have no refusal. */
  fill(values: readonly unknown[]): string {
    let path = this.#pieces[0]!;
    for (const [i, value] of values.entries()) path += encodeURIComponent(value as string) + this.#pieces[i + 1]!;
    return path;
  }
}

function faultOf(value: unknown): string | undefined {
  if (value === undefined) return "missing";
  if (typeof value === "object") return value === null ? "null" : "neither a text nor a number";
  // Such a number has been rounded, and would name another key.
  if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER)
    return "too large for a number; write it as a string";
  if (typeof value !== "string") return undefined;
  if (value.trim() === "") return "empty";
  if (value === "." || value === "..") return `"${value}", which would lead to another path`;
  return /\p{Surrogate}/u.test(value) ? "not valid Unicode" : undefined;
}
