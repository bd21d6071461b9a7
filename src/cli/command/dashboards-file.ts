/**
 * The file that says where the dashboards of nodes are: a line `NAME ADDRESS` or `NAME ADDRESS TOKEN` for each. An operator
 * writes it, or `maceken dev` does. Errors never quote it, because any word may be a token.
 */
import { createReadStream } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";
import { isName } from "../../base/address.ts";
import { MaceKenError } from "../../base/error.ts";
import { tokenProblem } from "../../node/http/admin-token.ts";
import { dashboardAddress, maxNodes, type NodeDashboard, NotSearched } from "../../node/operators/find-client.ts";
import { withoutLineEnd } from "../../node/running/line-ends.ts";
import type { CommandInput, OptionSpec } from "./command.ts";

/** Its name beside the data directories of `maceken dev`. */
export const devDashboardsName = "dashboards.txt";

export const nodesOption: OptionSpec = {
  type: "string",
  value: "FILE",
  help: `where the dashboards are; default $MACEKEN_NODES, or data/${devDashboardsName}, which \`maceken dev\` writes`,
};

export function dashboardsFileOf({ values }: CommandInput): string {
  return values["nodes"] ?? (withoutLineEnd(process.env["MACEKEN_NODES"] ?? "") || join("data", devDashboardsName));
}

export function missingAddress(file: string): NotSearched {
  return new NotSearched(
    "no address",
    "the address of the dashboard is not known",
    `Start the node with --admin, and add a line \`NAME ADDRESS TOKEN\` to ${file}.`,
  );
}

const maxBytes = 1024 * 1024;
const remedy =
  "Write a file with a line `NAME ADDRESS TOKEN` for each node, such as `orders 10.0.0.5:9090 TOKEN`, and name it with --nodes. ADDRESS is that of --admin; leave TOKEN out if the node has none.";

/** `path` may be a pipe. Errors: MK_FILE_NOT_FOUND, MK_USAGE. */
export async function readDashboards(path: string): Promise<NodeDashboard[]> {
  const bytes = await buffer(createReadStream(path, { end: maxBytes })).catch(({ code }: NodeJS.ErrnoException) => {
    throw new MaceKenError("MK_FILE_NOT_FOUND", `the list of nodes cannot be read from ${path} (${code})`, { remedy });
  });
  const wrong = (what: string): MaceKenError => new MaceKenError("MK_USAGE", `${path}${what}`, { remedy });
  if (bytes.length > maxBytes) throw wrong(" is larger than 1 MiB");
  const found = new Map<string, NodeDashboard>();
  const lines = legacyHookDecode(bytes).split(/\r*\n|\r/);
  for (const [i, line] of lines.entries()) {
    const words = withoutComment(line.trim().split(/\s+/));
    const [node = "", given = "", token, more] = words;
    if (node === "") continue;
    const address = dashboardAddress(given);
    const at = `, line ${i + 1}: `;
    if (/[\0\ufffd]/.test(words.join(""))) throw wrong(`${at}the file is not saved as UTF-8`);
    if (!isName(node)) throw wrong(`${at}the first word is not the name of a node`);
    if (address === undefined) throw wrong(`${at}the second word is not HOST:PORT, or a URL without a password`);
    const problem = token === undefined ? undefined : tokenProblem(token);
    if (problem !== undefined) throw wrong(`${at}the token ${problem}`);
    if (more !== undefined) throw wrong(`${at}there are more than three words`);
    if (found.has(node)) throw wrong(`${at}an earlier line names the same node`);
    found.set(node, { node, address, ...(token === undefined ? {} : { token }) });
  }
  if (found.size === 0 || found.size > maxNodes) throw wrong(` must name 1 to ${maxNodes} nodes`);
  return [...found.values()];
}

/** A comment begins with `#`, and so may a token. */
function withoutComment(words: readonly string[]): readonly string[] {
  const start = words.findIndex((word, i) => word.startsWith("#") && (i !== 2 || tokenProblem(word) !== undefined));
  return start < 0 ? words : words.slice(0, start);
}
