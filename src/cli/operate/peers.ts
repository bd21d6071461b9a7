/** `maceken peers`: lists the peers with which a node has channels, or forgets one for good. */
import { MaceKenError } from "../../base/error.ts";
import { indexOfPart } from "../../base/part.ts";
import type { PeerRow } from "../../node/operators/merge-answers.ts";
import type { PeerReport } from "../../observe/state/peers.ts";
import { runningField } from "./ask.ts";
import { type AskedNode, type AskedPart, onNode } from "./asked-node.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printJson, table } from "../command/output.ts";
import { usage } from "../command/parse.ts";

export const command: CommandSpec = {
  name: "peers",
  summary: "list a node's peers, or forget one",
  description: [
    "`ls` shows the TLS key of each peer, and its state: connected, resting (neither node has anything to send), away (the peer",
    "has to open the connection and has not), unreachable, or refused with an error code. It also works when the node is not running.",
    "After a restore, `comparing calls` means that the peer has yet to say which open calls go on.",
    "`forget` is for peers that will never come back: calls to them fail with MK_PEER_LOST, queued messages become dead",
    "letters, and late answers are dropped. If the node is not running, the calls fail when it starts.",
    "A part of the node itself is listed only while other parts cannot reach it. `forget` removes such a part only from the",
    "parts that refuse its connections.",
  ].join("\n"),
  arguments: [
    { name: "ACTION", choices: ["ls", "forget"], help: "ls or forget" },
    { name: "DIR", help: "the data directory" },
    { name: "NAME", optional: true, help: "the peer's name" },
  ],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken peers forget ./bank-data shipper",
  run: onNode(run, { skipsSorted: true }),
};

const head = [
  "NAME",
  "STATE",
  "SENT",
  "ACKNOWLEDGED",
  "WAITING",
  "BYTES",
  "RECEIVED",
  "CONSUMED",
  "DATA ID",
  "TLS KEY",
];

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const json = input.flags["json"] === true;
  const name = input.arguments["NAME"];
  if (input.arguments["ACTION"] === "ls") {
    if (name !== undefined) throw usage(command, `unexpected argument ${JSON.stringify(name)}`);
    const { answer } = await node.read("peers ls", {});
    if (json) return printJson(answer);
    return print(answer.length === 0 ? "no peers\n" : table(head, answer.map(row)));
  }
  if (name === undefined) throw usage(command, "peers forget needs the name of a peer");
  const own = node.whole && { node: node.whole.name, index: 0, count: node.parts.length };
  const parts = indexOfPart(own, name) !== undefined ? await partsThatRefuse(node, name) : node.parts.slice(0, 1);
  const { running } = await node.operate((order) => order({ command: "peers forget", peer: name }), parts);
  if (json) await printJson({ name, done: "forget", ...runningField(running) });
  else await print(`${name} is forgotten${running ? "" : "; calls that wait for it fail when the node starts"}\n`);
}

/**
 * Returns the parts that refuse connections from the part `name`, as they do when it has come back with other data.
 * Only these may forget it, because it has keys that no other part has.
 */
async function partsThatRefuse(node: AskedNode, name: string): Promise<AskedPart[]> {
  const { answer } = await node.read("peers ls", {});
  const refused = answer.find((peer) => peer.name === name && peer.state === "refused");
  if (refused !== undefined) return refused.parts!.map((index) => node.parts[index]!);
  throw new MaceKenError("MK_USAGE", `${name} is a part of this node, and no running part refuses it`, {
    remedy:
      "Start the part if it does not run: its messages are kept until then. If its data are lost, restore the whole node.",
  });
}

/** `unreachable since 10:03:12Z: ECONNREFUSED`. */
function stateOf({ state, since, reason }: PeerReport): string {
  if (state === "unknown") return "-";
  return `${state}${since === undefined ? "" : ` since ${since}`}${reason === undefined ? "" : `: ${reason}`}`;
}

function row(peer: PeerRow): (string | number)[] {
  return [
    peer.parts === undefined ? peer.name : `${peer.name} (own part, seen from ${peer.parts.join(", ")})`,
    peer.comparesCalls === true ? `${stateOf(peer)}, comparing calls` : stateOf(peer),
    peer.sent,
    peer.acknowledged,
    peer.outboxMessages,
    peer.outboxBytes,
    peer.received,
    peer.consumed,
    peer.incarnation || "never met",
    peer.key || "not known yet",
  ];
}
