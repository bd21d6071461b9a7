/**
 * One node of `maceken dev`, in a process of its own: `maceken run`, which also describes the node to the parent process,
 * and stops when the parent process asks it to or has ended.
 */
import { existsSync, readFileSync } from "node:fs";
import { Declarations } from "../../compile/text/declarations.ts";
import { isCompilable } from "../../compile/text/module-format.ts";
import { programFiles } from "../../compile/loader/reachable-modules.ts";
import type { MaceNode } from "../../node/clients/mace-node.ts";
import { nodeInternals } from "../../node/node.ts";
import { exitCodeOf } from "../command/exit-codes.ts";
import { demandFile } from "../command/load-app.ts";
import { printError } from "../command/output.ts";
import { parseCommand } from "../command/parse.ts";
import { command, runNode } from "./run.ts";
import { stopRequested } from "./stop-request.ts";
import { ExampleArguments } from "../../compile/text/example-arguments.ts";
import type { AppDefinition } from "../../service/app.ts";
import { classOfService } from "../../service/service-class.ts";
import { entryOf } from "../../turn/running/dispatch.ts";

/** What the process sends when its node is ready. */
export interface Ready {
  /** Lines for a shell that call the node. */
  readonly calls: readonly string[];
  /** The code that gives new services their first values, by place, such as `stock.items`. */
  readonly initialisers: Readonly<Record<string, string>>;
}

function describe(node: MaceNode<object>, file: string): Ready {
  const declarations = new Declarations();
  for (const each of programFiles(file))
    if (isCompilable(each) && existsSync(each)) declarations.add(each, readFileSync(each, "utf8"));
  const {
    state: { services },
    options: { app },
  } = nodeInternals(node).kernel;
  const initialisers = [...services].flatMap(([name, { constructor }]) => [
    [`the call of service("${name}", …)`, String(app.factories.get(name))],
    ...Object.entries(declarations.initialisersOf(constructor.name)).map(([key, code]) => [`${name}.${key}`, code]),
  ]);
  return {
    calls: exampleCalls(services, app, declarations, `localhost:${node.address.http!.port}`),
    initialisers: Object.fromEntries(initialisers),
  };
}

/**
 * A `curl` line for each message that the node accepts over HTTP, with example arguments, ready to be pasted. `origin`:
 * where the node accepts requests, such as `localhost:8080`.
 */
function exampleCalls(
  services: ReadonlyMap<string, object>,
  app: AppDefinition,
  declarations: Declarations,
  origin: string,
): string[] {
  const examples = new ExampleArguments(declarations);
  const call = (service: string, className: string, method: string): string => {
    const args = (examples.of(className, method) ?? []).map((value) => JSON.stringify(value)).join(", ");
    return `curl --json '[${args.replaceAll("'", "'\\''")}]' ${origin}/${service}/${method}`;
  };
  // Keyed services do not exist before they are used, so only the sources show their class.
  const keyed = /\bnew ([\w$]+)/.exec(String(app.perKey))?.[1] ?? "";
  const ofKeys = declarations.messagesOf(keyed).map((method) => call("KEY", keyed, method));
  const ofNames = [...services].flatMap(([name, service]) => {
    const type = classOfService(service);
    return Object.keys(type.messages ?? {}).flatMap((method) => {
      const entry = entryOf(type, method);
      return entry === undefined || entry.from === "peers" ? [] : [call(name, type.name, method)];
    });
  });
  return [...ofNames, ...ofKeys];
}

let isReady = false;

/** Any message from the parent process means that. */
const stopOrdered = new Promise<undefined>((resolve) => {
  const stop = (): void => {
    // A start may take long, or never end. Nothing is lost.
    if (!isReady) process.exit();
    resolve(undefined);
  };
  process.once("message", stop);
  process.once("disconnect", stop);
  if (!process.connected) stop();
});

try {
  const [dashboards, ...args] = process.argv.slice(2);
  const input = parseCommand(command, args);
  const file = demandFile(input.arguments["APP"]!);
  const ready = (node: object): void => {
    isReady = true;
    if (process.connected) process.send!(describe(node as MaceNode<object>, file));
  };
  const dev = { dashboards: JSON.parse(dashboards!) as object };
  process.exitCode = await runNode(input, Promise.race([stopRequested(), stopOrdered]), ready, { dev });
} catch (error) {
  printError(error, false);
  process.exitCode = exitCodeOf(error);
}
process.exit();
