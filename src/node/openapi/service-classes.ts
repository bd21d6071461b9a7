/**
 * Finds the classes of an app's services without its node. An app only has functions that make services, and these need a turn.
 * So a kernel in memory calls them, and its first turn is ended before any `born()` runs. Nothing is stored or sent.
 */
import { MaceKenError, messageOf } from "../../base/error.ts";
import { noPeers } from "../../kernel/contract/kernel-options.ts";
import { Kernel } from "../../kernel/kernel.ts";
import { AppDefinition } from "../../service/app.ts";
import { openApiOptionsOf } from "../../service/http-options.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService } from "../../service/service-class.ts";
import { newIncarnation } from "../process/random-name.ts";

/** By the names of the services. The class that `keyed(make)` makes is under `anyKey`. Kinds are not here: the app has their classes. */
export type ServiceClasses = ReadonlyMap<string, ServiceClass>;

/** As in the paths of the document. No service can have this name. */
export const anyKey = "{key}";

export function classesOf(services: Iterable<readonly [string, object]>): ServiceClasses {
  return new Map(Array.from(services, ([name, service]) => [name, classOfService(service)]));
}

/** `key`: for which a keyed service is made. Errors: those of a start. */
export function classesOfApp(
  app: AppDefinition,
  name: string,
  key = openApiOptionsOf(app.httpOptions)?.exampleKey ?? "1",
): ServiceClasses {
  const { perKey, factories, version, effects, kinds } = app;
  const all = new Map(factories);
  // The example service needs a valid name, because its constructor may read its own address.
  let example = "example";
  while (all.has(example)) example += "-key";
  if (perKey !== undefined) all.set(example, () => madeFor(key, perKey));
  let classes: ServiceClasses | undefined;
  // No service can have this name.
  all.set("", (made) => {
    classes = classesOf(Object.entries(made).map(([each, service]) => [each === example ? anyKey : each, service]));
    throw new MaceKenError("MK_START_FAILED", "all services are known");
  });
  const trial = new AppDefinition({ version, failure: app.failure, kinds }, all, effects);
  const kernel = new Kernel({
    name,
    app: trial,
    peering: noPeers,
    random: Math.random,
    newIncarnation,
    durable: false,
  });
  try {
    kernel.birth({ monotonicMs: performance.now(), wallMs: Date.now() });
  } catch (error) {
    if (classes === undefined) throw error;
  }
  return classes!;
}

function madeFor(key: string, make: (key: string) => unknown): unknown {
  try {
    return make(key);
  } catch (error) {
    const message = `no service could be made for the key ${JSON.stringify(key)}, to find its messages: ${messageOf(error)}`;
    const remedy = 'Name a valid key: `maceken openapi --key KEY`, or `openapi: { exampleKey: "…" }` in app(…).http.';
    throw new MaceKenError("MK_START_FAILED", message, { remedy });
  }
}
