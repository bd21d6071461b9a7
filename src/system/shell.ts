/** Commands that are printed for the user to paste, in the syntax of the user's shell. */
import { shellWord } from "../base/visible-text.ts";

export type Shell = "posix" | "cmd" | "powershell";

/**
 * The shell from which this process was probably started. On Windows, npm runs its scripts through cmd.exe, so only the
 * environment tells: Git Bash sets SHELL, and PowerShell adds a folder of the user to PSModulePath.
 */
export function usersShell(platform: string = process.platform, env: NodeJS.ProcessEnv = process.env): Shell {
  if (platform !== "win32" || env["SHELL"] !== undefined || env["MSYSTEM"] !== undefined) return "posix";
  const folders = (env["PSModulePath"] ?? "").split(";");
  const isOfUser = (folder: string): boolean => /PowerShell\\Modules/i.test(folder) && !/Program Files/i.test(folder);
  return folders.some(isOfUser) ? "powershell" : "cmd";
}

/** A command that posts the JSON text to the URL. */
export function postCommand(json: string, url: string, shell: Shell = usersShell()): string {
  if (shell === "posix") return `curl --json '${json.replaceAll("'", "'\\''")}' ${url}`;
  // These shells have no quotes that protect every character, so all that could mean something becomes an escape of JSON.
  const harmless = json.replace(/\\["\\]|[^\w ",.:{}[\]+\\/@-]/g, (found) => unicodeEscape(found.at(-1)!));
  // In Windows PowerShell, `curl` is another command, and quotes reach a program only behind `--%`.
  return `${shell === "cmd" ? "curl" : "curl.exe --%"} --json "${harmless.replaceAll('"', '\\"')}" ${url}`;
}

/** A command that deletes the folders with all their content. */
export function removeCommand(folders: readonly string[], shell: Shell = usersShell()): string {
  if (shell === "cmd") return `rmdir /s /q ${folders.map((folder) => `"${folder}"`).join(" ")}`;
  if (shell === "posix") return `rm -r ${folders.map(shellWord).join(" ")}`;
  const quoted = folders.map((folder) => (/^[\w./-]+$/.test(folder) ? folder : `'${folder.replaceAll("'", "''")}'`));
  return `Remove-Item -Recurse -LiteralPath ${quoted.join(",")}`;
}

/** Says how to get rid of a process that does not answer. Windows has no signal that suspends or resumes a process. */
export function silentProcessAdvice(pid: number, platform: string = process.platform): string {
  if (platform === "win32")
    return `If a debugger has paused it, or text is selected in its console, let it go on. If it is stuck, \`taskkill /f /pid ${pid}\` loses nothing durable.`;
  return `\`ps -o stat= -p ${pid}\` shows T if it is suspended: \`kill -CONT ${pid}\` resumes it. If it is stuck, \`kill -9 ${pid}\` loses nothing durable.`;
}

function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
