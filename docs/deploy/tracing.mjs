// Starts OpenTelemetry. Load it before the node starts, with
// NODE_OPTIONS="--import ./tracing.mjs".
//
//   npm install @opentelemetry/api @opentelemetry/sdk-node \
//     @opentelemetry/auto-instrumentations-node
//
//   span of       name                     attributes
//   HTTP request  POST /api/orders/place   http.route
//   turn          orders.place             maceken.node, maceken.service,
//                                          maceken.method, rpc.system.name,
//                                          rpc.method
//   effect        sendMail                 maceken.node, maceken.effect
//
// - Each span is below the one that caused it. A turn or effect that fails
//   has error.type, and so has a turn in which an async call fails. A turn
//   that finds its key asleep is named "loading from disk", and one that has
//   to wait for an erasure, a list or room in a queue is named "waiting".
//   Both run again in a span of their own.
// - With a service for each key, the names are "POST /{key}/place" and
//   "*.place", and the key is in maceken.key. Requests for messages that do
//   not exist share the route /{service}/{message}.
// - The span of a request comes from OpenTelemetry's instrumentation of HTTP.
//   The node supplies the route, including the path at which it is mounted.
//   After four different such paths, further ones are named /*.
// - Handlers and effects can add to their span with
//   trace.getActiveSpan()?.setAttribute("order", id). An effect's calls over
//   HTTP or to a database appear below its span.
// - tracestate is passed on, up to 512 characters.
// - A request continues the trace in its traceparent header. Periodic timers
//   begin new traces. If a node crashes before it has delivered a message
//   whose answer nobody awaits, that message begins a new trace too.
// - Tracing every turn costs about a tenth of the throughput of very short
//   handlers. OTEL_TRACES_SAMPLER traces only a part.
import { NodeSDK } from "@opentelemetry/sdk-node";
import {
  getNodeAutoInstrumentations,
} from "@opentelemetry/auto-instrumentations-node";

new NodeSDK({ instrumentations: [getNodeAutoInstrumentations()] }).start();
