/** Fills the code blocks of docs/product.md with the files of the product template that their first lines name. */
import { readFileSync } from "node:fs";

export const productPageFile: URL = new URL("../../docs/product.md", import.meta.url);
const template = new URL("../../create-maceken/with/product/", import.meta.url);

export function productPage(): string {
  return readFileSync(productPageFile, "utf8").replace(
    /^(```tsx?\n\/\/ (\S+)\n)[^]*?(?=^```$)/gm,
    (_, head: string, name: string) => head + readFileSync(new URL(name, template), "utf8"),
  );
}
