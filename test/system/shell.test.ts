/** Goal: a printed command means the same in each shell. Method: a real `sh`, and the rules by which programs on Windows read their arguments. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { postCommand, removeCommand, silentProcessAdvice, usersShell } from "#maceken/system/shell.js";

const values = ["apples", 2, { "it's": 'a "b" & c | %PATH% ^ <d> !e! $f `g`', path: "C:\\dir\\", line: "é😀\n" }];
const json = JSON.stringify(values);

test("a POSIX shell passes the JSON on unchanged", { skip: process.platform === "win32" }, () => {
  const script = `curl() { printf %s "$2"; }; ${postCommand(json, "localhost:8080/a/b", "posix")}`;
  assert.equal(execFileSync("sh", ["-c", script], { encoding: "utf8" }), json);
});

test("the shells of Windows get equal JSON, without a character that they would interpret", () => {
  for (const shell of ["cmd", "powershell"] as const) {
    const [, quoted = ""] = / --json "(.*)" localhost/.exec(postCommand(json, "localhost:8080/a/b", shell)) ?? [];
    assert.doesNotMatch(quoted, /[&|%^<>!$`'\u0080-\uffff]|\\\\|(?<!\\)"/);
    assert.deepEqual(JSON.parse(quoted.replaceAll('\\"', '"')), values);
  }
  assert.equal(postCommand('["apples", 2]', "host/a", "cmd"), 'curl --json "[\\"apples\\", 2]" host/a');
  assert.match(postCommand("[]", "host/a", "powershell"), /^curl\.exe --% /);
});

test("the shell is told from the environment", () => {
  const machine =
    "C:\\Program Files\\WindowsPowerShell\\Modules;C:\\WINDOWS\\system32\\WindowsPowerShell\\v1.0\\Modules";
  assert.equal(usersShell("darwin", {}), "posix");
  assert.equal(usersShell("win32", { MSYSTEM: "MINGW64" }), "posix");
  assert.equal(usersShell("win32", { PSModulePath: machine }), "cmd");
  const ofUser = "C:\\Users\\ann\\Documents\\PowerShell\\Modules";
  assert.equal(usersShell("win32", { PSModulePath: `${ofUser};${machine}` }), "powershell");
});

test("folders to delete are quoted", () => {
  assert.equal(removeCommand(["data/a", "my data/b"], "posix"), "rm -r data/a 'my data/b'");
  assert.equal(removeCommand(["data\\a"], "cmd"), 'rmdir /s /q "data\\a"');
  assert.equal(removeCommand(["a", "it's"], "powershell"), "Remove-Item -Recurse -LiteralPath a,'it''s'");
});

test("the advice for a process that does not answer names the commands of its system", () => {
  assert.match(silentProcessAdvice(17, "darwin"), /`kill -CONT 17`.*`kill -9 17`/);
  assert.match(silentProcessAdvice(17, "win32"), /`taskkill \/f \/pid 17`/);
  assert.doesNotMatch(silentProcessAdvice(17, "win32"), /`(ps|kill) /);
});
