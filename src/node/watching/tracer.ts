/**
 * Traces turns and effects with OpenTelemetry, if the program has registered a provider before its node starts. Each is a
 * span below that of the turn which caused it, also on other nodes and after a restart. In the heap and in messages, a
 * span is named as in the headers `traceparent` and `tracestate` of the W3C (https://www.w3.org/TR/trace-context/).
 * `run` and `effect` make the span the active one, so that the program can add to it, and its own spans are below.
 */
import { createRequire } from "node:module";
import { performance } from "node:perf_hooks";
import type * as Otel from "@opentelemetry/api";
import { firstLine, MaceKenError, messageOf } from "../../base/error.ts";
import { keyOfName, splitHandler } from "../../base/service-key.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { joinTrace, maxTraceStateLength, splitTrace } from "../../protocol/message-traces.ts";
import type { AppDefinition } from "../../service/app.ts";
import { isDiskNeed, type TurnResult } from "../../turn/contract/turn-result.ts";
import type { TurnTracer } from "../../turn/contract/turn-ports.ts";
import { labelOf } from "./service-labels.ts";

/** Every copy of the package keeps here what the program has registered. */
const registry = Symbol.for("opentelemetry.js.api.1");

/** Where the instrumentation of HTTP keeps the request in a context. It names the span by its `route` when the answer is sent. */
const rpcMetadata = Symbol.for("OpenTelemetry SDK Context Key RPC_METADATA");

/** Values of OpenTelemetry's enumerations SpanKind and SpanStatusCode. */
const internal = 0;
const consumer = 4;
const failed = 2;

const traceparent = /^00-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})$/;

/**
 * An immutable context as a linked list. Every turn needs a context, and OpenTelemetry's own copies a Map and creates
 * three functions for each value.
 */
class Context implements Otel.Context {
  readonly #key: symbol | undefined;
  readonly #value: unknown;
  readonly #rest: Context | undefined;

  constructor(key?: symbol, value?: unknown, rest?: Context) {
    this.#key = key;
    this.#value = value;
    this.#rest = rest;
  }

  getValue(key: symbol): unknown {
    return key === this.#key ? this.#value : this.#rest?.getValue(key);
  }

  setValue(key: symbol, value: unknown): Context {
    return new Context(key, value, this);
  }

  deleteValue(key: symbol): Context {
    return new Context(key, undefined, this);
  }
}

const root = new Context();

/** A direct call that may write. Its times are those of `performance.now()`. */
interface TracedCall {
  readonly handler: string;
  readonly caller: TracedCall | undefined;
  readonly beganMs: number;
  endedMs?: number;
  failure?: { readonly error: unknown };
  span?: Otel.Span;
}

export class Tracer implements TurnTracer {
  readonly #context: Otel.ContextAPI;
  readonly #trace: Otel.TraceAPI;
  readonly #tracer: Otel.Tracer;
  readonly #parseState: typeof Otel.createTraceState;
  readonly #node: string;
  readonly #app: AppDefinition;
  /** The span of the running turn. */
  #turn: Otel.Span | undefined;
  /** The writing calls of the running turn get their spans at its end, because it may yet be undone and run again. */
  #calls: TracedCall[] = [];
  #runningCall: TracedCall | undefined;
  #readCount = 0;

  private constructor({ context, trace, createTraceState }: typeof Otel, node: string, app: AppDefinition) {
    this.#node = node;
    this.#app = app;
    this.#context = context;
    this.#trace = trace;
    this.#parseState = createTraceState;
    this.#tracer = trace.getTracer("maceken");
  }

  /** Undefined if the program is not traced. */
  static find(node: string, app: AppDefinition, onNote: (note: Note) => void): Tracer | undefined {
    const registered = (globalThis as { [registry]?: { readonly trace?: unknown } })[registry];
    if (registered?.trace === undefined) return undefined;
    const require = createRequire(import.meta.url);
    try {
      return new Tracer(require("@opentelemetry/api") as typeof Otel, node, app);
    } catch (error) {
      const message = `turns are not traced, because maceken cannot load @opentelemetry/api: ${firstLine(messageOf(error))}`;
      onNote({ level: "info", message, fields: { remedy: "npm install @opentelemetry/api" } });
      return undefined;
    }
  }

  run(handler: string, cause: string | undefined, turn: () => TurnResult): TurnResult {
    const span = this.#beginTurn(handler, cause);
    this.#turn = span;
    try {
      const result = this.#context.with(this.#trace.setSpan(root, span), turn);
      this.#describeResult(span, result);
      if (result.kind !== "waiting") this.#describeCalls(span);
      return result;
    } finally {
      this.#turn = undefined;
      this.runsAgain();
      span.end();
    }
  }

  #describeResult(span: Otel.Span, result: TurnResult): void {
    // An input that waits has not failed, and gets another span when it runs again.
    if (result.kind === "waiting") span.updateName(isDiskNeed(result.need) ? "loading from disk" : "waiting");
    if (result.kind === "failed") this.#fail(span, result.error);
    const failure = result.kind === "committed" ? (result.threw ?? result.callFailure) : undefined;
    if (failure !== undefined) this.#fail(span, failure);
  }

  call<T>(handler: string, run: () => T): T {
    const call: TracedCall = { handler, caller: this.#runningCall, beganMs: performance.now() };
    if (this.#turn !== undefined) this.#calls.push(call);
    this.#runningCall = call;
    try {
      return run();
    } catch (error) {
      call.failure = { error };
      throw error;
    } finally {
      call.endedMs = performance.now();
      this.#runningCall = call.caller;
    }
  }

  countRead(): void {
    if (this.#turn !== undefined) this.#readCount++;
  }

  runsAgain(): void {
    if (this.#calls.length > 0) this.#calls = [];
    this.#readCount = 0;
  }

  #describeCalls(turn: Otel.Span): void {
    if (this.#readCount > 0) turn.setAttribute("maceken.direct.reads", this.#readCount);
    for (const call of this.#calls) {
      const options = { kind: internal, startTime: call.beganMs };
      call.span = this.#beginTurn(call.handler, nameOf(call.caller?.span ?? turn), options);
      if (call.failure !== undefined) this.#fail(call.span, call.failure.error);
      call.span.end(call.endedMs);
    }
  }

  get current(): string | undefined {
    return this.#turn && nameOf(this.#turn);
  }

  /** Calls an effect. `cause`: the trace of the turn that asked for it. */
  async effect<T>(name: string, cause: string | undefined, call: () => Promise<T>): Promise<T> {
    const attributes = { "maceken.node": this.#node, "maceken.effect": name };
    const span = this.#begin(name, { kind: internal, attributes }, cause);
    try {
      return await this.#context.with(this.#trace.setSpan(root, span), call);
    } catch (error) {
      this.#fail(span, error);
      throw error;
    } finally {
      span.end();
    }
  }

  /** The trace of a request that comes from outside: the active span, or what the caller says in its headers. */
  incoming(parent?: string | string[], state?: string | string[]): string | undefined {
    const active = this.#trace.getActiveSpan();
    if (active !== undefined) return nameOf(active);
    if (typeof parent !== "string" || !traceparent.test(parent)) return undefined;
    return typeof state === "string" ? joinTrace(parent, this.#parseState(withinLimit(state)).serialize()) : parent;
  }

  /** The HTTP request that is being handled, if it has a span. */
  activeRoute(): { route?: string | undefined } | undefined {
    const found = this.#context.active().getValue(rpcMetadata) as { type?: string; route?: string } | undefined;
    return found?.type === "http" ? found : undefined;
  }

  /** `handler`: `service.method`, or words for a turn that has none. Viewers list all names of spans, so keys are not in them. */
  #beginTurn(handler: string, cause: string | undefined, options: Otel.SpanOptions = { kind: consumer }): Otel.Span {
    const attributes: Otel.Attributes = { "maceken.node": this.#node };
    const { service: name, method } = splitHandler(handler);
    if (name === "") return this.#begin(handler, { ...options, attributes }, cause);
    const isKeyed = this.#app.isKeyed(name);
    const service = labelOf(this.#app, name);
    attributes["maceken.service"] = service;
    attributes["maceken.method"] = method;
    const params = this.#app.kinds.keyOf(name)?.params;
    if (isKeyed) attributes["maceken.key"] = params?.[0] ?? keyOfName(name);
    if (params !== undefined) attributes["maceken.params"] = [...params];
    attributes["rpc.system.name"] = "maceken";
    attributes["rpc.method"] = `${service}/${method}`;
    return this.#begin(isKeyed ? `${service}.${method}` : handler, { ...options, attributes }, cause);
  }

  #begin(name: string, options: Otel.SpanOptions, cause: string | undefined): Otel.Span {
    const [parentName, state] = splitTrace(cause ?? "");
    const pieces = traceparent.exec(parentName);
    const parent =
      pieces === null
        ? root
        : this.#trace.setSpanContext(root, {
            traceId: pieces[1]!,
            spanId: pieces[2]!,
            traceFlags: Number.parseInt(pieces[3]!, 16) & 1,
            isRemote: true,
            ...(state !== "" && { traceState: this.#parseState(state) }),
          });
    return this.#tracer.startSpan(name, options, parent);
  }

  #fail(span: Otel.Span, error: unknown): void {
    span.recordException(error instanceof Error ? error : messageOf(error));
    span.setAttribute("error.type", typeOf(error));
    span.setStatus({ code: failed, message: messageOf(error) });
  }
}

function typeOf(error: unknown): string {
  if (error instanceof MaceKenError) return error.code;
  return error instanceof Error ? String(error.name) : "_OTHER";
}

function nameOf(span: Otel.Span): string {
  const { traceId, spanId, traceFlags, traceState } = span.spanContext();
  return joinTrace(`00-${traceId}-${spanId}-0${traceFlags & 1}`, withinLimit(traceState?.serialize() ?? ""));
}

/** Drops whole entries from the end of a `tracestate` that is too long. */
function withinLimit(state: string): string {
  if (state.length <= maxTraceStateLength) return state;
  return state.slice(0, Math.max(0, state.lastIndexOf(",", maxTraceStateLength)));
}
