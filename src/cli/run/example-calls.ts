/** Writes a `curl` line for each message that a node accepts over HTTP, with example arguments, ready to be pasted. */
import type { Declarations } from "../../compile/text/declarations.ts";
import { ExampleArguments } from "../../compile/text/example-arguments.ts";
import type { AppDefinition } from "../../service/app.ts";
import { classOfService } from "../../service/service-class.ts";
import { entryOf } from "../../turn/running/dispatch.ts";

/** `origin`: where the node accepts requests, such as `localhost:8080`. */
export function exampleCalls(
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
