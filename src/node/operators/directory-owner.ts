/**
 * Lets a command write to a data directory as the user who owns it, because the node could not read the files of another user.
 * Root switches to that user for the time of the command.
 */
import { statSync } from "node:fs";
import { join } from "node:path";
import { attempt, MaceKenError } from "../../base/error.ts";
import { manifestName } from "../../log/disk/manifest.ts";

/** Returns the owner's user ID if this process can neither be nor become that user; undefined if it can. */
export function foreignOwner(directory: string): number | undefined {
  const own = process.geteuid?.();
  const { uid } = statSync(join(directory, manifestName));
  return own === undefined || own === 0 || own === uid ? undefined : uid;
}

export interface AsOwner {
  /** The directory as this process can reach it from now on. */
  readonly directory: string;
  end(): void;
}

/**
 * From now on, this process writes as the owner. Load all modules before: the owner may not be allowed to read them.
 * Errors: MK_DIRECTORY_UNUSABLE.
 */
export function writeAsOwner(directory: string): AsOwner {
  const foreign = foreignOwner(directory);
  if (foreign !== undefined)
    throw new MaceKenError(
      "MK_DIRECTORY_UNUSABLE",
      `${directory} belongs to the user ${foreign}, and this process runs as ${process.geteuid!()}`,
      { remedy: "Run the command as the user who runs the node, or as root." },
    );
  const { uid, gid } = statSync(join(directory, manifestName));
  const user = process.geteuid?.();
  const group = process.getegid?.();
  if (user === undefined || user === uid) return { directory, end() {} };
  // The owner may not be allowed to pass the folders above it, such as those of a container's volumes.
  const before = process.cwd();
  process.chdir(directory);
  process.setegid!(gid);
  process.seteuid!(uid);
  return {
    // `existsSync` would test with the real user ID, and not with the effective one.
    directory: attempt(() => statSync(directory)) ? directory : ".",
    end() {
      process.seteuid!(user);
      process.setegid!(group!);
      process.chdir(before);
    },
  };
}
