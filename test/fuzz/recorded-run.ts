/** Records and channels as a kernel writes them: two simulated nodes that talk, recorded. */
import { Writer } from "#maceken/codec/writer.js";
import { writeChannel } from "#maceken/kernel/records/record.js";
import { TestWorld } from "../lib/test-world.ts";
import { appOf, Clock, Recorder, Relay } from "../lib/services.ts";

export function recordedRun(): { readonly records: readonly Uint8Array[]; readonly channels: readonly Uint8Array[] } {
  const test = new TestWorld();
  const talkers = () => appOf({ relay: Relay, recorder: Recorder, clock: Clock });
  const a = test.node("a", talkers(), ["b"]);
  const b = test.node("b", talkers(), []);
  test.pass(50);
  const say = (what: unknown): void => {
    a.call("relay.ask", ["b/recorder.echo", what]);
    a.call("clock.schedule", [5, what]);
  };
  for (const what of [1, "text", { list: [1, 2, 3] }, new Map([["k", new Set([1])]]), "long ".repeat(50)]) say(what);
  b.node.staysDown = true;
  test.world.crash(b.node, "none");
  // So that something is left in the outbox.
  say("unheard");
  const channels = [a, b]
    .flatMap((node) => [...(node.node.kernel?.channels.all() ?? [])])
    .map((channel) => {
      const writer = new Writer();
      writeChannel(writer, channel);
      return writer.copy();
    });
  return { records: [...a.node.durable, ...b.node.durable].map(({ bytes }) => bytes), channels };
}
