/** Writes the table of `defaults` into the guide's page on older programs. */
import { type DefaultRow, defaultsTable, defaultsVersions } from "#maceken/service/defaults.js";

export const olderProgramsPage = "docs/guide/older-programs.md";

const opening = "<!-- `npm run reference` writes this table from src/service/defaults.ts. -->";
const closing = "<!-- End of the table. -->";

export function withDefaultsTable(page: string): string {
  const tables = defaultsVersions.map((version) => {
    const rows = Object.values<DefaultRow>(defaultsTable).filter(({ since }) => since === version);
    if (rows.length === 0) return `\`"${version}"\` changes nothing more.`;
    return [
      `| without \`"${version}"\` | with it | to keep the earlier behaviour |`,
      "|---|---|---|",
      ...rows.map(({ before, after, keep = "not possible" }) => `| ${before[1]} | ${after[1]} | ${keep} |`),
    ].join("\n");
  });
  return [page.slice(0, page.indexOf(opening)) + opening, ...tables, page.slice(page.indexOf(closing))].join("\n\n");
}
