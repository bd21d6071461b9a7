// What the help desk does outside of the node. Replace these with calls to your mail provider and your object store.
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { effect } from "maceken";

export const effects = {
  /** Prints the mail. An effect may run twice, so pass `idempotencyKey` on to a real provider. */
  mail: effect(async ({ idempotencyKey }, to: string, subject: string, text: string) => {
    console.log("mail", JSON.stringify({ to, subject, text, idempotencyKey }));
  }),
  /** Writes a file below `exports/`. A second run writes the same file again. It gives up soon, because no ticket can be opened during an export. */
  store: effect(
    async (_, folder: string, name: string, text: string) => {
      const path = join("exports", encodeURIComponent(folder));
      await mkdir(path, { recursive: true });
      await writeFile(join(path, name), text, { flush: true });
    },
    { tries: 5 },
  ),
};
