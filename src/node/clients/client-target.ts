/** What the first argument of `node.client` names: one service, or a kind of keys. */
import type { AppDefinition } from "../../service/app.ts";
import { forCaller } from "./call-errors.ts";

/**
 * Returns the client of a service. For a kind, returns a function from the parameters of a key to its client. `clientOf` gets a name
 * that `AppDefinition.nameOf` takes. Errors: MK_ADDRESS_INVALID.
 */
export function clientOrKeys(app: AppDefinition, target: string, clientOf: (service: string) => object): object {
  const kind = app.kinds.find(target);
  if (kind === undefined) return clientOf(target);
  return function clientOfKey(...params: unknown[]): object {
    let service: string;
    try {
      service = app.askedFor({ kind, params });
    } catch (error) {
      // Parameters often come from a request, so frameworks should answer with 400.
      throw forCaller(error, clientOfKey);
    }
    return clientOf(service);
  };
}
