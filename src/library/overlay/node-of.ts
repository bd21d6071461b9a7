/**
 * The name of the node on which a ref finds its service.
 */
export function nodeOf({ address }: { readonly address: string }): string {
  return address.slice(0, address.indexOf("/"));
}
