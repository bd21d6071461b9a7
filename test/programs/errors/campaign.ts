/** `npm run campaign -- programs:errors --minutes 10`: async programs that throw, compensate and are cancelled. */
import { runCampaign } from "../search.ts";
import { drawProgram } from "./draw.ts";
import { countsOf } from "./judge.ts";
import { formatEntry } from "./ledger.ts";
import { runProgram } from "./run.ts";
import { simplerPrograms } from "./simpler.ts";
import { sourceOf, withoutNotes } from "./source.ts";

await runCampaign({
  name: "programs:errors",
  about: `Draws async methods with blocks, joins and time limits, and runs them with refusals, cancellations, operators
and kills. No error may vanish, a turn that fails may commit only what the manual says, and a compensation is sent once.`,
  draw: drawProgram,
  simpler: simplerPrograms,
  async run(program, options) {
    const { violations, entries } = await runProgram(program, options);
    const record = () => [...withoutNotes(sourceOf(program).text), ...entries.map(formatEntry)];
    return { violations, counts: countsOf(entries, program), record };
  },
});
