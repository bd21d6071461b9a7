/** What a node of `maceken dev` says of itself when it is ready: how to call it, and where its first values come from. */
import { existsSync, readFileSync } from "node:fs";
import { Declarations } from "../../compile/text/declarations.ts";
import { isCompilable } from "../../compile/text/module-format.ts";
import { programFiles } from "../../compile/loader/reachable-modules.ts";
import type { MaceNode } from "../../node/clients/mace-node.ts";
import { nearestJson } from "../../node/http/http-errors.ts";
import { httpMessagesOf } from "../../node/http/known-messages.ts";
import { nodeInternals } from "../../node/node.ts";
import { exampleArguments } from "../../check/generate/parameters.ts";
import { Sources } from "../../check/generate/sources.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService } from "../../service/service-class.ts";
import { postCommand } from "../../system/shell.ts";

/** What the process sends when its node is ready. */
export interface Ready {
  /** Lines for a shell that call the node. */
  readonly calls: readonly string[];
  /** The code that gives new services their first values, by its location, such as `stock.items`. */
  readonly initialisers: Readonly<Record<string, string>>;
}

export function describeForDev(node: MaceNode<object>, file: string): Ready {
  const declarations = new Declarations();
  for (const each of programFiles(file))
    if (isCompilable(each) && existsSync(each)) declarations.add(each, readFileSync(each, "utf8"));
  const {
    state: { services },
    options: { app },
  } = nodeInternals(node).kernel.view;
  const initialisers = [...services].flatMap(([name, { constructor }]) => [
    [`the call of service("${name}", …)`, String(app.factories.get(name))],
    ...Object.entries(declarations.initialisersOf(constructor.name)).map(([key, code]) => [`${name}.${key}`, code]),
  ]);
  return {
    calls: exampleCalls(services, app, new Sources(file), `localhost:${node.address.http!.port}`),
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
  sources: Sources,
  origin: string,
): string[] {
  const { exactPaths = true, basePath = "", authenticate } = app.httpOptions ?? {};
  const login = authenticate ? ' -H "authorization: Bearer TOKEN"' : "";
  const base = exactPaths ? origin + basePath : origin;
  const call = (service: string, type: ServiceClass, method: string): string => {
    const args = exampleArguments(sources, type, method)
      .map((value) => JSON.stringify(nearestJson(value)))
      .join(", ");
    return postCommand(`[${args}]`, `${base}/${service}/${method}`) + login;
  };
  const ofNames = [...services].flatMap(([name, service]) => {
    const type = classOfService(service);
    return httpMessagesOf(type).map(([method]) => call(name, type, method));
  });
  const ofKinds = [...app.kinds.all.values()].flatMap(({ path, type }) => {
    const example = path.replace(/:([^/]+)/g, (_, param: string) => param.replaceAll("$", "_").toUpperCase());
    // Messages that create the key come first, so that the lines work in their order.
    const messages = httpMessagesOf(type).sort(([, a], [, b]) => Number(b.creates ?? 0) - Number(a.creates ?? 0));
    return messages.map(([method]) => call(example, type, method));
  });
  return [...ofNames, ...ofKinds];
}
