/**
 * `maceken dev`: runs the nodes of a program while it is being written. Each is a process of its own (dev-process.ts);
 * here they get names, ports, keys and each other's addresses, and share one terminal.
 */
import { existsSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { styleText } from "node:util";
import { validatePartCount } from "../../base/part.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { devDashboardsName } from "../command/dashboards-file.ts";
import { type PageNode, servePage } from "./dev-page.ts";
import { DevProcess } from "./dev-process.ts";
import { nodeKey } from "./key.ts";
import { namedApps } from "../command/load-app.ts";
import { print, printStyled } from "../command/output.ts";
import { usage, wholeNumber } from "../command/parse.ts";
import { stopRequested } from "./stop-request.ts";
import { isFreeOnLoopback } from "../../system/ports.ts";
import { removeCommand } from "../../system/shell.ts";
import { visibleText } from "../../base/visible-text.ts";

const defaultHttpPort = 8080;
const defaultPeerPort = 7101;
const defaultPagePort = 3000;
const maxPort = 65_535;
const colours = ["cyan", "magenta", "green", "yellow", "blue"] as const;

export const command: CommandSpec = {
  name: "dev",
  summary: "run the nodes of a program while you write it",
  description: [
    'Each APP becomes a node with the name of its file: shop/orders.ts is orders, and other nodes reach it with ref("orders/SERVICE").',
    "The nodes are connected, accept HTTP requests on loopback, and start again when you save one of their files or kill them. They keep their state.",
    "Each has a dashboard, and `maceken find` searches all of them.",
    "Ctrl-C stops all of them.",
  ].join("\n"),
  arguments: [{ name: "APP", help: "an app's module; NAME=APP gives the node another name", multiple: true }],
  options: {
    data: { type: "string", value: "DIR", help: "where the data directories of the nodes are; default data" },
    parts: {
      type: "string",
      value: "[NAME=]N",
      multiple: true,
      isList: true,
      help: "run this node in N parts, as `maceken run --parts` does; without NAME, each node that has keyed services",
    },
    http: {
      type: "number",
      value: "PORT",
      max: maxPort,
      help: `the first node's port for HTTP; the others get the next free ones. Default ${defaultHttpPort}`,
    },
    listen: {
      type: "number",
      value: "PORT",
      min: 1,
      max: maxPort,
      help: `the first port for connections between the nodes; the other nodes, then the dashboards, get the next free ones. Default ${defaultPeerPort}`,
    },
    page: {
      type: "string",
      value: "DIR",
      help: "serve this folder's index.html and other files, on the first free port from --page-port on. On that port, /nodes/NAME forwards to a node, DELETE /nodes/NAME kills the node for two seconds, /maceken/dashboards/NAME leads to its dashboard, and /maceken/browser.js is the client",
    },
    "page-port": { type: "number", value: "PORT", min: 1, max: maxPort, help: `default ${defaultPagePort}` },
  },
  example: "maceken dev orders.ts stock.ts",
  run,
};

interface DevNode {
  readonly name: string;
  readonly file: string;
  readonly data: string;
  /** For `maceken run`; `isOptional`: only if the app has keyed services. */
  readonly parts: { readonly count: number; readonly isOptional: boolean } | undefined;
}

async function run(input: CommandInput): Promise<void> {
  const nodes = nodesOf(input.lists["APP"]!, input.values["data"] ?? "data", input.lists["parts"]!);
  const first = { http: input.numbers["http"] ?? defaultHttpPort, listen: input.numbers["listen"] ?? defaultPeerPort };
  const stopping = stopRequested().then(() => "stop");
  const running = new Map<string, PageNode>();
  const page = await startPage(input.values["page"], input.numbers["page-port"] ?? defaultPagePort, running);
  for (;;) {
    const taken = Promise.withResolvers<void>();
    const processes = await startAll(nodes, first, { running, pageUrl: page?.url }, taken.resolve);
    const why = await Promise.race([stopping, taken.promise]);
    await Promise.all(processes.map((each) => each.close()));
    if (why === "stop") break;
  }
  page?.stop();
}

async function startPage(
  folder: string | undefined,
  firstPort: number,
  running: ReadonlyMap<string, PageNode>,
): Promise<{ readonly url: string; stop(): void } | undefined> {
  if (folder === undefined) return undefined;
  if (!existsSync(join(folder, "index.html")))
    throw usage(command, `--page: there is no ${join(folder, "index.html")}`);
  for (let port = firstPort; ; port++) {
    [port] = (await freePorts(port, 1, [])) as [number];
    const stop = await servePage(folder, port, (name) => running.get(name));
    if (stop !== undefined) return { url: `http://localhost:${port}`, stop };
  }
}

function nodesOf(apps: readonly string[], parent: string, parts: readonly string[]): DevNode[] {
  const named = namedApps(command, apps);
  const counts = new Map<string | undefined, number>();
  for (const text of parts) {
    const [, node, count] = /^(?:(.*)=)?(.*)$/s.exec(text)!;
    if (node !== undefined && !named.some(({ name }) => name === node))
      throw usage(command, `--parts ${text}: there is no node ${node}`);
    if (counts.has(node)) throw usage(command, `--parts was given twice for ${node ?? "all nodes"}`);
    counts.set(node, validatePartCount(wholeNumber(command, "--parts", count!), "--parts"));
  }
  return named.map(({ name, file }) => {
    const count = counts.get(name) ?? counts.get(undefined) ?? 1;
    const isOptional = !counts.has(name);
    return { name, file, data: join(parent, name), parts: count === 1 ? undefined : { count, isOptional } };
  });
}

/**
 * Enters the nodes in `running`. `onPortTaken`: another process took one of the ports before the node did. All nodes then need new addresses.
 */
async function startAll(
  nodes: readonly DevNode[],
  first: Readonly<Record<"http" | "listen", number>>,
  { running, pageUrl }: { readonly running: Map<string, PageNode>; readonly pageUrl: string | undefined },
  onPortTaken: () => void,
): Promise<DevProcess[]> {
  const http = await freePorts(first.http, nodes.length, []);
  const listen = await freePorts(first.listen, 2 * nodes.length, http);
  const admin = listen.splice(nodes.length).map((port) => `127.0.0.1:${port}`);
  // Nodes that know each other's keys do not have to warn about their first contact.
  const keys = await Promise.all(nodes.map(({ data }) => nodeKey(data)));
  const dashboards = Object.fromEntries(nodes.map(({ name }, i) => [name, `http://${admin[i]}`]));
  const list = nodes.map(({ name }) => `${name} ${dashboards[name]}\n`).join("");
  writeFileSync(
    join(dirname(nodes[0]!.data), devDashboardsName),
    `# Written by maceken dev, for maceken find.\n${list}`,
  );
  const width = Math.max(...nodes.map(({ name }) => name.length));
  const shownCalls = new Set<string>();
  /** If one node's port is taken, all nodes get new addresses, so the present ones must not be printed. */
  let isPortTaken = false;
  const processes: DevProcess[] = nodes.map(({ name, file, data, parts }, i) => {
    const peers = nodes.flatMap((peer, j) =>
      j === i ? [] : ["--peer", `${peer.name}=127.0.0.1:${listen[j]}#${keys[j]!.key}`],
    );
    const args = [file, "--name", name, "--data", data, "--http", `127.0.0.1:${http[i]}`, "--admin", admin[i]!];
    if (nodes.length > 1) args.push(...peers, "--listen", `127.0.0.1:${listen[i]}`);
    if (parts !== undefined) args.push("--parts", String(parts.count));
    const how = JSON.stringify({ dashboards, onlyIfKeyed: parts?.isOptional });
    const mark = styleText(colours[i % colours.length]!, `${name.padEnd(width)} | `);
    return new DevProcess(file, [how, ...args], {
      line: (text) => void printStyled(`${mark}${visibleText(text)}\n`),
      settled(lastCode) {
        if (lastCode !== undefined && dataDoNotFit.has(lastCode)) void print(startAfresh(nodes));
        if (lastCode === "MK_ADDRESS_IN_USE") {
          isPortTaken = true;
          onPortTaken();
        }
        if (isPortTaken || !processes.every(({ isSettled }) => isSettled)) return;
        const fresh = processes.flatMap(({ calls }) => calls).filter((call) => !shownCalls.has(call));
        const open = pageUrl === undefined || shownCalls.size > 0 ? "" : `Open ${pageUrl}\n\n`;
        for (const call of fresh) shownCalls.add(call);
        if (fresh.length > 0) void print(`\nIn another terminal:\n${fresh.map((call) => `${call}\n`).join("")}\n`);
        if (open !== "") void print(open);
      },
    });
  });
  for (const [i, each] of processes.entries()) {
    running.set(nodes[i]!.name, { port: http[i]!, dashboard: `http://${admin[i]}`, kill: () => each.kill() });
    each.start();
  }
  return processes;
}

/** Errors that can be avoided by giving up what the nodes have stored. */
const dataDoNotFit: ReadonlySet<string> = new Set([
  "MK_CLASS_AMBIGUOUS",
  "MK_CLASS_MISSING",
  "MK_FIELD_HIDES_MEMBER",
  "MK_FRAMES_OUTDATED",
  "MK_METHOD_MISSING",
  "MK_PARTS_DIFFER",
  "MK_SERVICE_REMOVED",
  "MK_UPGRADE_FAILED",
  "MK_UPGRADE_REPEATED",
  "MK_VERSION_LOWER",
]);

/** The advice covers the data of all nodes, because nodes remember the sequence numbers of each other's channels. */
function startAfresh(nodes: readonly DevNode[]): string {
  const remove = removeCommand(nodes.map(({ data }) => data));
  return `\nIf you do not need what the nodes have stored: press Ctrl-C, \`${remove}\`, and start again.\n\n`;
}

async function freePorts(first: number, count: number, planned: readonly number[]): Promise<number[]> {
  const ports: number[] = [];
  for (let port = first; ports.length < count; port++) {
    if (port > maxPort) throw usage(command, `not enough ports are free from ${first} on`);
    if (planned.includes(port)) continue;
    if (await isFreeOnLoopback(port)) ports.push(port);
  }
  return ports;
}
