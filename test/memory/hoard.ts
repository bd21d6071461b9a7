/** A program that keeps whatever it is given, in every way in which a node can keep something. Run by growth.ts. */
import { appOf, Clock, Counter, EffectUser, Gate, Recorder, Relay, script, Scripted } from "../lib/services.ts";

// growth.ts names these by their order. The first gives a long answer that differs from all before.
script((self, bytes: number) => `${++self.kept} ${"x".repeat(bytes)}`);
const measure = script((_, text: string) => text.length);
// Messages to itself run after all that waits.
script(({ turn, run }, text: string, times: number) => {
  for (let i = 0; i < times; i++) turn.send(run, measure, text);
});

export default appOf({
  counter: Counter,
  recorder: Recorder,
  relay: Relay,
  gate: Gate,
  clock: Clock,
  effects: EffectUser,
})
  .service("scripted", () => new Scripted(0))
  .outside({
    /** Never ends. */
    hang: ([_text]: [text: string]) => new Promise<never>(() => {}),
    fetch: async ([bytes]: [bytes: number]) => "y".repeat(bytes),
  });
