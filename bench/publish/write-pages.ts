/** `npm run bench -- page`: writes the figures of all pages from the results in bench/published. */
import { campaignOptions } from "../../test/lib/campaign-command.ts";
import { repository } from "../../test/lib/consumer-project.ts";
import { writePages } from "./passages.ts";
import { publishedFolder, readResults } from "./runs.ts";

campaignOptions({
  command: "npm run bench -- page",
  about: "Writes the figures in docs/benchmarks and other pages from the committed results. Measures nothing.",
  options: {},
  again: "New results come from `npm run bench -- publish`.",
});
writePages(readResults(publishedFolder), repository);
