/** `npm run campaign -- programs:edits --minutes 10`: deployments that edit lists, their helpers and `upgraded`. */
import { runCampaign } from "../search.ts";
import { drawProgram, simplerPrograms } from "./program.ts";
import { runProgram } from "./run.ts";

await runCampaign({
  name: "programs:edits",
  about: `Draws deployments that edit lists, helpers, constants and \`upgraded\`, with writes, reads and kills during each pass. Every list must
end as a model computes it from the keys.`,
  draw: drawProgram,
  simpler: simplerPrograms,
  run: async (program) => runProgram(program),
});
