/**
 * Warns about settings that a new node stores by mistake: a constructor that reads the environment runs only once, so a
 * later value of the variable would be ignored without a word. Changes nothing.
 */
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { childrenOfObject } from "../../heap/classes/children.ts";

const remedy =
  "Read the variable in a constant of the module, which each start does again. To change what is stored, send the service a message.";

/**
 * Runs `birth`, which creates the services of a new node, and notes the fields of services that then hold the value of
 * a variable that was read meanwhile.
 */
export function withSettingsNoted<T>(
  birth: () => T,
  services: () => ReadonlyMap<string, object>,
  onNote: (note: Note) => void,
): T {
  const read = new Map<string, string>();
  const { env } = process;
  const noticing = new Proxy(env, {
    get(target, name) {
      const value = Reflect.get(target, name) as string | undefined;
      if (typeof name === "string" && value) read.set(name, value);
      return value;
    },
  });
  // Some runtimes do not allow `process.env` to be replaced.
  Reflect.set(process, "env", noticing);
  let born: T;
  try {
    born = birth();
  } finally {
    Reflect.set(process, "env", env);
  }
  if (read.size > 0)
    for (const [service, state] of services())
      for (const [field, value] of fieldsOf(state))
        for (const [name, text] of read)
          if (typeof value !== "object" && String(value) === text)
            onNote({
              level: "warn",
              message: `${service}.${field} was set from ${name} in the environment and is stored now: a later value of ${name} will be ignored`,
              fields: { remedy },
            });
  return born;
}

/** The fields of a service that are stored, including private ones. */
function fieldsOf(service: object): readonly [string, unknown][] {
  const volatiles = classOfInstance(service)?.volatiles;
  return Array.from(childrenOfObject(service), ([path, value]): [string, unknown] => [path.slice(1), value]).filter(
    ([name]) => volatiles?.has(name) !== true,
  );
}
