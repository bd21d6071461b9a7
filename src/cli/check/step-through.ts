/** Shows the steps of a trace on the whole terminal until the user quits (replay-screen.ts). */
import { formatName } from "../../base/service-key.ts";
import { visibleLine } from "../../base/visible-text.ts";
import { allServices } from "../../turn/state/service-table.ts";
import { emitKeypressEvents } from "node:readline";
import type { Explorer } from "../../check/trace/replay.ts";
import { printService } from "../../observe/format/print-view.ts";
import { viewOf } from "../../observe/format/view.ts";
import { ReplayScreen, type Key, type ShownSteps } from "./replay-screen.ts";

const enterScreen = "\x1b[?1049h\x1b[?25l";
const leaveScreen = "\x1b[?25h\x1b[?1049l";

export async function stepThrough(trace: ShownSteps, explorer: Explorer): Promise<void> {
  const { stdin, stdout } = process;
  const stateText = (at: number, node: string): string =>
    [...allServices(explorer.stateOf(at, node))]
      .map(([name, service]) => printService(formatName(name), viewOf(service)))
      .join("");
  const screen = new ReplayScreen(trace, stateText, explorer);
  const draw = (): void => {
    const lines = screen.lines({ columns: stdout.columns || 80, rows: stdout.rows || 24 });
    stdout.write(`\x1b[H${lines.map((line) => `${visibleLine(line)}\x1b[K`).join("\r\n")}\x1b[J`);
  };
  emitKeypressEvents(stdin);
  stdin.setRawMode(true);
  stdout.write(enterScreen);
  // Restore the terminal, however the process ends.
  process.once("exit", () => stdout.write(leaveScreen));
  stdout.on("resize", draw);
  draw();
  await new Promise<void>((resolve) => {
    stdin.on("keypress", (_text: string | undefined, key: Key) => {
      if (screen.press(key)) draw();
      else resolve();
    });
    stdin.once("end", () => resolve());
  });
  stdin.setRawMode(false);
}
