/** The check of the options of `client`, which its versions for Node and for a web page share. */
import { type OptionTypes, validateOptions } from "../../base/options.ts";
import type { ClientOptions } from "./client.ts";

const clientOptionTypes: OptionTypes<ClientOptions> = {
  deadlineMs: "a duration",
  reportWaiting: "a boolean",
  retryDelayMs: "a duration",
  maxConnections: ["a number", "digits"],
  headers: ["an object", "a function"],
  idempotencyKey: "a string",
};

/** Errors: MK_USAGE. */
export function validateClientOptions(options: unknown): void {
  validateOptions("the client", options, clientOptionTypes);
}
