/** Decides which parts of a node with its log in a database this machine runs or follows: all of them. */
import type { PartProcesses } from "./part-processes.ts";

export interface PlacementOptions {
  readonly url: string;
  readonly name: string;
  readonly app: object;
  readonly takeBack: boolean;
  onNote(note: never): void;
  readonly processes: PartProcesses;
}

export async function placeParts({ processes }: PlacementOptions): Promise<{ leave(): Promise<void> }> {
  for (let index = 0; index < processes.count; index++) processes.start(index);
  return { async leave() {} };
}
