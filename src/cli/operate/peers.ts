/** `maceken peers`: lists the peers with which a node has channels, or forgets one for good. */
import type { PeerReport } from "../../observe/state/peers.ts";
import { ask, operate, whether } from "./ask.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printJson, table } from "../command/output.ts";
import { usage } from "../command/parse.ts";

export const command: CommandSpec = {
  name: "peers",
  summary: "list a node's peers, or forget one",
  description: [
    "`ls` shows the key of each peer, and its state: connected, resting (nothing to say), away (it has to connect and has not),",
    "unreachable, or refused with an error code. It also works when the node is not running.",
    "`forget` is for peers that will never come back: calls to them fail with MK_PEER_LOST, queued messages become dead",
    "letters, and late answers are dropped. If the node is not running, the calls fail when it starts.",
  ].join("\n"),
  arguments: [
    { name: "ACTION", choices: ["ls", "forget"], help: "ls or forget" },
    { name: "DIR", help: "the data directory" },
    { name: "NAME", optional: true, help: "the peer's name" },
  ],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken peers forget ./bank-data shipper",
  run,
};

async function run(input: CommandInput): Promise<number> {
  const directory = input.arguments["DIR"]!;
  const json = input.flags["json"] === true;
  const name = input.arguments["NAME"];
  if (input.arguments["ACTION"] === "ls") {
    if (name !== undefined) throw usage(command, `unexpected argument ${JSON.stringify(name)}`);
    const { answer } = await ask<PeerReport[]>(directory, { command: "peers ls" });
    if (json) await printJson(answer);
    else if (answer.length === 0) await print("no peers\n");
    else
      await print(
        table(
          ["NAME", "STATE", "SENT", "ACKNOWLEDGED", "WAITING", "BYTES", "RECEIVED", "CONSUMED", "INCARNATION", "KEY"],
          answer.map(row),
        ),
      );
    return exitCode.ok;
  }
  if (name === undefined) throw usage(command, "peers forget needs the name of a peer");
  const { running } = await operate(directory, (order) => order({ command: "peers forget", peer: name }));
  if (json) await printJson({ name, done: "forget", ...whether(running) });
  else await print(`${name} is forgotten${running ? "" : "; calls that wait for it fail when the node starts"}\n`);
  return exitCode.ok;
}

/** `unreachable since 10:03:12Z: ECONNREFUSED`. */
function stateOf({ state, since, reason }: PeerReport): string {
  if (state === "unknown") return "-";
  return `${state}${since === undefined ? "" : ` since ${since.slice(0, 19)}Z`}${reason === undefined ? "" : `: ${reason}`}`;
}

function row(peer: PeerReport): (string | number)[] {
  return [
    peer.name,
    stateOf(peer),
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
