/**
 * The OpenAPI 3.1 document of an app: an operation for each message that callers over HTTP may send. It says only what the node
 * does (http-edge.ts) and what the program's schemas say, so a value without a schema may be anything.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { maxKeyLength } from "../../base/service-key.ts";
import type { AppDefinition } from "../../service/app.ts";
import { openApiOptionsOf } from "../../service/http-options.ts";
import { entryOf } from "../../service/message-table.ts";
import type { MessageEntry, ServiceClass } from "../../service/messages.ts";
import { didNotRunHeader } from "../http/http-protocol.ts";
import { httpMessagesOf } from "../http/known-messages.ts";
import { pathTemplate } from "../http/router.ts";
import { complaintOf, unusedName, Schemas } from "./json-schemas.ts";
import type { JsonSchema } from "./schema-pieces.ts";
import { type ServiceClasses } from "./service-classes.ts";

export interface Description {
  /** `server`: the URL in front of the paths. */
  at(server: string): object;
  /** Which schemas are not described or cannot be met over HTTP, and why. */
  readonly warnings: readonly string[];
}

const json = "application/json";

const errorSchema: JsonSchema = {
  type: "object",
  properties: {
    code: { type: "string", description: "Begins with MK_, unless the service has rejected the request." },
    message: { type: "string" },
    remedy: { type: "string" },
    details: { description: "What the service has given to its Rejection, or more about the error." },
  },
  required: ["code", "message", "remedy", "details"],
};

/** By status: the name of the response, and its meaning. */
const errors = {
  400: ["Invalid", "The request or one of its arguments is invalid."],
  401: ["Unauthenticated", "The request has no user who may call."],
  404: ["NoSuchKey", "The key does not exist, and this message does not create it."],
  409: ["Rejected", "The service has rejected the request, or does not accept it in its present state."],
  410: ["Erased", "The key was erased while the request waited."],
  422: ["KeyReused", "This Idempotency-Key was used for another request."],
  503: ["Unavailable", "Try again later, with the same Idempotency-Key."],
  default: [
    "Failed",
    "Another error, such as a handler that has failed, an answer that JSON cannot express (406), or a Rejection with a status of its own.",
  ],
} as const;

type ErrorStatus = keyof typeof errors;

function meaningOf(status: ErrorStatus, { kinds }: AppDefinition): string {
  if (status !== 404 || ![...kinds.all.values()].some(({ needsOwner }) => needsOwner)) return errors[status][1];
  return "The key does not exist, and either this message does not create it or its owner does not exist.";
}

function errorResponse(status: ErrorStatus, app: AppDefinition): object {
  const didNotRun = {
    description: "If true, the request has changed nothing and never will.",
    schema: { type: "boolean" },
  };
  const retryAfter = { description: "In seconds.", schema: { type: "integer" } };
  return {
    description: meaningOf(status, app),
    headers: { [didNotRunHeader]: didNotRun, ...(status === 503 && { "retry-after": retryAfter }) },
    content: { [json]: { schema: { $ref: "#/components/schemas/MaceKenError" } } },
  };
}

const idempotencyKey = {
  name: "Idempotency-Key",
  in: "header",
  description: "A request with this key runs once, and each repetition gets the same answer.",
  schema: { type: "string", minLength: 1, maxLength: 255 },
};

/** The document cannot know what `authenticate` reads. A token is offered because the node's 401 asks for one. */
const usualSchemes = {
  bearer: { type: "http", scheme: "bearer", description: "Or any other credentials that the app accepts." },
};

/** `name`: the title, unless the app has one. */
export function describe(app: AppDefinition, classes: ServiceClasses, name: string): Description {
  const { title = name, description, securitySchemes } = openApiOptionsOf(app.httpOptions) ?? {};
  const hasUsers = app.httpOptions?.authenticate !== undefined;
  const operations = new Operations(hasUsers);
  const paths: Record<string, object> = {};
  // A node that was upgraded has its services in another order than a new one.
  for (const [service, type] of [...classes].sort(([a], [b]) => (a < b ? -1 : 1)))
    for (const [method, entry] of httpMessagesOf(type))
      paths[`/${service}/${encodeURIComponent(method)}`] = operations.of(`${service}.${method}`, entry, service);
  for (const kind of app.kinds.all.values())
    for (const [method, entry] of httpMessagesOf(kind.type)) {
      const keyErrors: ErrorStatus[] = kind.needsOwner || needsKey(kind.type, entry) ? [404, 410] : [410];
      paths[`${pathTemplate(kind)}/${encodeURIComponent(method)}`] = {
        parameters: kind.params.map(pathParameter),
        ...operations.of(`${kind.name}.${method}`, entry, kind.name, keyErrors),
      };
    }
  const schemes = securitySchemes ?? (hasUsers ? usualSchemes : undefined);
  const security = Object.keys(schemes ?? {}).map((scheme) => ({ [scheme]: [] }));
  const rest = {
    security: schemes === usualSchemes ? [...security, {}] : security,
    paths,
    components: {
      schemas: Object.fromEntries(operations.schemas.named),
      responses: Object.fromEntries(
        Array.from(operations.errors, (status) => [errors[status][0], errorResponse(status, app)]),
      ),
      securitySchemes: schemes,
    },
  };
  const info = { title, version: String(app.version), description };
  return {
    at: (url) => ({ openapi: "3.1.0", info, servers: [{ url }], ...rest }),
    warnings: operations.schemas.warnings,
  };
}

/** Whether the message fails for a key that does not exist, because only others create keys. */
function needsKey(type: ServiceClass, entry: MessageEntry): boolean {
  const isCreating = (method: string): boolean => entryOf(type, method)?.creates === true;
  return entry.creates !== true && Object.keys(type.messages ?? {}).some(isCreating);
}

function pathParameter(name: string): object {
  return { name, in: "path", required: true, schema: { type: "string", minLength: 1, maxLength: maxKeyLength } };
}

class Operations {
  readonly schemas = new Schemas({ MaceKenError: errorSchema });
  /** The error statuses that at least one operation uses. */
  readonly errors = new Set<ErrorStatus>();
  readonly #ids = new Set<string>();
  readonly #hasUsers: boolean;

  constructor(hasUsers: boolean) {
    this.#hasUsers = hasUsers;
  }

  /** By HTTP method. `what` is a name such as `orders.place`. `keyErrors` are the statuses that only keys have. */
  of(what: string, entry: MessageEntry, service?: string, keyErrors: readonly ErrorStatus[] = []): object {
    const { args, answer, readOnly = false } = entry;
    const { schema, minItems } = this.#arguments(what, args);
    const answered = { [json]: { schema: this.#answer(what, answer) } };
    const head = (id: string, summary: string): object => {
      const operationId = unusedName(id, this.#ids);
      this.#ids.add(operationId);
      return { operationId, summary, tags: service === undefined ? undefined : [service] };
    };
    const post = {
      ...head(what, what),
      parameters: readOnly ? undefined : [idempotencyKey],
      requestBody: { description: "The arguments.", required: true, content: { [json]: { schema } } },
      responses: this.#responses({ description: "The answer.", content: answered }, readOnly, keyErrors),
    };
    if (!readOnly) return { post };
    // `args` is described as a string, because most generators would send an array as one parameter for each element.
    const text = { type: "string", contentMediaType: json, contentSchema: schema };
    const query = {
      name: "args",
      in: "query",
      required: minItems > 0,
      description: "The arguments, as a JSON array.",
      schema: text,
    };
    const description =
      "The answer. With `Accept: text/event-stream`: an event for each new answer, which is its `data`, or an event `refused` with an error.";
    const content = { ...answered, "text/event-stream": { schema: { type: "string" } } };
    const get = {
      ...head(`${what}.get`, `${what}, once or live`),
      parameters: args?.length === 0 ? undefined : [query],
      responses: this.#responses({ description, content }, true, keyErrors),
    };
    return { post, get };
  }

  /** `minItems`: how many must be given. */
  #arguments(what: string, args: MessageEntry["args"]): { readonly schema: JsonSchema; readonly minItems: number } {
    if (args === undefined) return { schema: { type: "array", items: {} }, minItems: 0 };
    const all = args.map((schema, i) => this.schemas.of(schema, "argument", `${what} argument ${i + 1}`));
    const minItems = args.findLastIndex((schema) => complaintOf(schema, undefined) !== undefined) + 1;
    // One tuple for each length, because generators take all elements of a tuple for required.
    const tuples: JsonSchema[] = [];
    for (let length = minItems; length <= all.length; length++) {
      const items = length === 0 ? { items: {} } : { prefixItems: all.slice(0, length), minItems: length };
      tuples.push({ type: "array", ...items, maxItems: length });
    }
    return { schema: tuples.length === 1 ? tuples[0]! : { anyOf: tuples }, minItems };
  }

  #answer(what: string, answer: StandardSchemaV1 | undefined): JsonSchema {
    if (answer === undefined) return {};
    const schema = this.schemas.of(answer, "answer", `${what} answer`);
    // JSON has no undefined.
    return complaintOf(answer, undefined) === undefined ? { anyOf: [schema, { type: "null" }] } : schema;
  }

  #responses(answered: object, isReadOnly: boolean, keyErrors: readonly ErrorStatus[]): object {
    const responses: Record<string, object> = { 200: answered };
    for (const status of [400, 401, 409, 422, 503, "default", ...keyErrors] as const) {
      if ((status === 401 && !this.#hasUsers) || (status === 422 && isReadOnly)) continue;
      this.errors.add(status);
      responses[status] = { $ref: `#/components/responses/${errors[status][0]}` };
    }
    return responses;
  }
}
