/** `npm run reference`: writes the pages of docs/reference/ and the code of docs/product.md. */
import { mkdirSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { campaignOptions } from "../../test/lib/campaign-command.ts";
import { referencePages } from "./pages.ts";
import { productPage, productPageFile } from "./product-page.ts";

campaignOptions({
  command: "npm run reference",
  about: "Writes the pages of docs/reference/ from what commands, errors, metrics and exported names are.",
  options: {},
  again: "A test compares the pages, and names the one that is outdated.",
});

const folder = fileURLToPath(new URL("../../docs/reference/", import.meta.url));
mkdirSync(folder, { recursive: true });
for (const [name, text] of await referencePages()) writeFileSync(`${folder}${name}`, text);

writeFileSync(productPageFile, productPage());
