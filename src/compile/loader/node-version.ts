/** The check of Node's version, with which the command and `maceken/register` begin. It imports nothing. */

const oldestMajor = 26;

/** Why this process cannot run MaceKen's loader, or undefined. Bun and Deno report versions of Node that they only imitate. */
export function whyNodeIsTooOld(): string | undefined {
  const { node, bun, deno } = process.versions;
  if (Number.parseInt(node, 10) >= oldestMajor || bun !== undefined || deno !== undefined) return undefined;
  return `maceken needs Node.js ${oldestMajor} or later. This is v${node} (${process.execPath}).`;
}
