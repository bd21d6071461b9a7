/** `npm run campaign -- programs:twin --minutes 60`: runs each generated program awake, asleep, restarted and in parts. */
import { runCampaign } from "../search.ts";
import { drawProgram } from "./draw.ts";
import { runTwins } from "./run.ts";
import { simplerPrograms } from "./simpler.ts";

await runCampaign({
  name: "programs:twin",
  about: `Draws programs of transactions, and runs each with its keys awake, asleep, restarted and in parts. The answers, lists and outside
calls of these twins must be equal, and must be those of a reference model.`,
  draw: drawProgram,
  simpler: simplerPrograms,
  async run(program, options) {
    const { violations, observations } = await runTwins(program, options);
    const record = [...observations].flatMap(([twin, all]) =>
      all.flatMap(({ tick, what, lines }) => lines.map((line) => `${twin}, tick ${tick}, ${what}: ${line}`)),
    );
    return { violations, counts: { "compared lines": record.length }, record: () => record };
  },
});
