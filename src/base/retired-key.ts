/**
 * The key under which functions of a retired module reach a private member of the current class. The compiler emits the
 * key, and the heap defines an accessor for it.
 */
export function retiredKey(className: string, name: string): string {
  return `maceken.retired ${className}.${name}`;
}
