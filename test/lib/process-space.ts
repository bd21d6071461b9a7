/** A process as the first one of a container: in a name space of its own, where signals that it does not handle are dropped and orphans become its children. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";

/** Put it before a command. It ends as the command does, and SIGKILL for it ends all processes inside. */
export const asFirstProcess: readonly string[] = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"];

export const noProcessSpaces = (): string | false =>
  spawnSync(asFirstProcess[0]!, [...asFirstProcess.slice(1), "true"]).status !== 0 &&
  "this machine gives no name spaces";

/** Each before its own children, and older children first. Only on Linux. */
export function descendantsOf(pid: number): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean).map(Number);
  return children.flatMap((child) => {
    try {
      return [child, ...descendantsOf(child)];
    } catch (error) {
      if (existsSync(`/proc/${child}`)) throw error;
      // The child has ended since it was listed.
      return [];
    }
  });
}
