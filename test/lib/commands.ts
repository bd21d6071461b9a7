/** The table of scripts/commands.mjs, with its type. */
interface Command {
  readonly programs: readonly (readonly [name: string, file: string, about: string])[];
  readonly withoutName?: string;
}

export const { commands } = (await import(new URL("../../scripts/commands.mjs", import.meta.url).href)) as {
  commands: Readonly<Record<string, Command>>;
};
