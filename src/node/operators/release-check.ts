/** Keeps commands from a running node of a release before 0.9.0, which would ignore some of their arguments, such as a filter. */
import { MaceKenError, releaseTooOld } from "../../base/error.ts";

/** All releases refuse an unknown command with these words. */
export const unknownCommandText = "the node does not know this command";

/** Answers name no release, but 0.9.0 is the first to know this command. Without its path, it is refused in other words and costs nothing. */
const probe = { command: "path check" };

const passed = new Set<string>();

/**
 * Sends the request if the node's release is recent enough. `send` returns undefined if the node cannot be reached, and so does this
 * function. `place` names the node, which is probed until it has passed once. Errors: MK_RELEASE_TOO_OLD, and those of `send`.
 */
export async function sendChecked(
  place: string,
  request: object,
  send: (request: object) => Promise<unknown>,
): Promise<unknown> {
  try {
    if (!passed.has(place) && (await send(probe)) === undefined) return undefined;
  } catch (error) {
    // A standby refuses every command but this one, which changes nothing.
    if (error instanceof MaceKenError && error.code === "MK_HELD_BACK" && Reflect.get(request, "command") === "status")
      return send(request);
    if (!(error instanceof MaceKenError) || error.code !== "MK_USAGE") throw error;
    if (error.message === unknownCommandText)
      throw releaseTooOld(
        "the node",
        "nothing was done",
        "Use the `maceken` of the node's release or of 0.9.0, or stop the node and repeat the command.",
      );
  }
  passed.add(place);
  return send(request);
}
