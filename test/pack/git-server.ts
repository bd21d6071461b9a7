/** Serves the files of this tree, with their uncommitted changes, as a git repository on loopback. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { repository } from "../lib/consumer-project.ts";
import { freePort } from "../lib/free-ports.ts";
import { until } from "../lib/until.ts";

export interface GitServer {
  readonly url: string;
  stop(): Promise<void>;
}

/** The repository is made in `folder`, and has one commit. */
export async function serveThisTree(folder: string): Promise<GitServer> {
  const bare = join(folder, "maceken.git");
  execFileSync("git", ["init", "--quiet", "--bare", "--initial-branch=main", bare]);
  const identity = ["-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false"];
  const git = (...args: string[]): string =>
    execFileSync("git", [...identity, `--git-dir=${bare}`, `--work-tree=${repository}`, ...args], {
      cwd: repository,
      encoding: "utf8",
    });
  git("add", "--all");
  // .gitignore does not cover a node_modules that is a link.
  git("rm", "--quiet", "--cached", "--ignore-unmatch", "node_modules");
  git("commit", "--quiet", "--message=The tree under test");

  const port = await freePort();
  const url = `git://127.0.0.1:${port}/maceken.git`;
  // `git daemon` would be a parent of this program, and a signal would end only the parent.
  const program = join(git("--exec-path").trim(), "git-daemon");
  const options = ["--listen=127.0.0.1", `--port=${port}`, "--export-all", `--base-path=${folder}`, bare];
  const daemon = spawn(program, options, { stdio: "ignore" });
  const ended = once(daemon, "exit");
  await until("git serves the repository", () => spawnSync("git", ["ls-remote", url]).status === 0);
  return {
    url,
    async stop(): Promise<void> {
      daemon.kill();
      await ended;
    },
  };
}
