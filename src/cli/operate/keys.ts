/**
 * `maceken keys`: lists the keys of a node, which name the instances of its keyed services, whether it is running or
 * not. Changes nothing.
 */
import { formatName } from "../../base/service-key.ts";
import type { InPart } from "../../node/operators/listing.ts";
import type { KeyReport } from "../../observe/state/key-pages.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printReport, table } from "../command/output.ts";
import { type AskedNode, onNode } from "./asked-node.ts";
import { formatFooter, limitOption, readUpToLimit } from "./paging.ts";

export const command: CommandSpec = {
  name: "keys",
  summary: "list the service keys of a node, of a kind, or below an owner",
  description: [
    "Keys are sorted by their stored names. A running node reads each page from an index, however many keys the kind has.",
    "`maceken status` shows the number of keys of each kind, and `maceken inspect DIR KEY` the state of one key.",
    "Write a parameter that contains a slash in quotes: 'pages/\"a/b\"'.",
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory" },
    {
      name: "PATH",
      optional: true,
      help: "a kind (tickets), a key and all keys below it (orgs/acme), or one kind below a key (orgs/acme/tickets)",
    },
  ],
  options: {
    limit: limitOption,
    after: { type: "string", value: "KEY", help: "begin after this key" },
    json: { type: "boolean", help: "print JSON: `keys`, and in `next` the value of --after for the next page" },
  },
  example: "maceken keys ./desk-data orgs/acme/tickets",
  run: onNode(run),
};

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const path = input.arguments["PATH"];
  const listed = await readUpToLimit<InPart<KeyReport>>(input, async (after, limit) => {
    const { keys, more } = (await node.read("keys ls", { path, after, limit })).answer;
    return { entries: keys, next: more ? (keys.at(-1)?.service ?? null) : null };
  });
  const { entries: keys, next } = listed;
  if (keys.length === 0) await node.warnOfPath(path);
  if (input.flags["json"] === true) return printReport({ keys, next: next && formatName(next) });
  const rows = keys.map(({ service, path, kind, part, erasing }) => [
    path ?? formatName(service),
    `${kind ?? "-"}${erasing ? " (being erased)" : ""}`,
    ...(part === undefined ? [] : [part]),
  ]);
  const head = node.whole === undefined ? ["KEY", "KIND"] : ["KEY", "KIND", "PART"];
  await print((keys.length === 0 ? "" : table(head, rows)) + formatFooter(listed, "key"));
}
