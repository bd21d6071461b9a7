/** `maceken explain`: prints the meaning of an error code and how to fix the error, from the pages in docs/errors. */
import { errorCodes, type ErrorCode } from "../../base/error-codes.ts";
import { MaceKenError } from "../../base/error.ts";
import { hintForUnknown } from "../../base/removed-names.ts";
import { textIfReadable } from "../../system/files.ts";
import type { CommandInput, CommandSpec } from "./command.ts";
import { print, printJson } from "./output.ts";
import { packageFile } from "./package-files.ts";

export const command: CommandSpec = {
  name: "explain",
  summary: "explain an error code and how to fix it",
  arguments: [
    { name: "CODE", optional: true, help: "a code such as MK_TIMED_OUT or timed_out; default: list all codes" },
  ],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken explain MK_PARKED",
  run,
};

async function run(input: CommandInput): Promise<void> {
  const isJson = input.flags["json"] === true;
  const given = input.arguments["CODE"];
  if (given === undefined) {
    const codes = Object.keys(errorCodes);
    return isJson ? printJson(codes) : print(`${codes.join("\n")}\n`);
  }
  const asked = given.toUpperCase().replaceAll("-", "_");
  const code = asked.startsWith("MK_") ? asked : `MK_${asked}`;
  if (!Object.hasOwn(errorCodes, code)) {
    throw new MaceKenError(
      "MK_CODE_UNKNOWN",
      `there is no error code ${asked}${hintForUnknown("maceken explain", code, Object.keys(errorCodes))}`,
    );
  }
  const { remedy, retriable, didNotRun } = errorCodes[code as ErrorCode];
  // The package may have been built without the pages.
  const page = textIfReadable(packageFile(`docs/errors/${code}.md`));
  if (isJson) return printJson({ code, remedy, retriable, certainlyDidNotRun: didNotRun, page: page ?? null });
  await print(page ?? `# ${code}\n\nremedy: ${remedy}\nretriable: ${retriable}\ncertainly did not run: ${didNotRun}\n`);
}
