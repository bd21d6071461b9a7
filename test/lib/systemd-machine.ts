/**
 * A "machine" whose first process is systemd: processes, mounts, temporary files and control groups of its own, over the files of this machine,
 * which it can only read. Its network is that of this machine. Only root may make one, and only where the kernel has all of this.
 */
import { type ChildProcess, spawn, spawnSync, type SpawnSyncReturns } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

const systemd = "/lib/systemd/systemd";
const apart = ["--mount", "--pid", "--cgroup", "--uts", "--ipc", "--fork", "--kill-child"];
const groups = (): string | undefined =>
  /^\S+ (\S+) cgroup2 /m.exec(existsSync("/proc/mounts") ? readFileSync("/proc/mounts", "utf8") : "")?.[1];

export const noSystemd = (): string | false =>
  process.getuid?.() !== 0
    ? "only root can start a systemd"
    : !existsSync(systemd)
      ? "systemd is not installed"
      : groups() === undefined
        ? "this machine has no control groups of version 2"
        : spawnSync("unshare", [...apart, "mount", "-t", "tmpfs", "none", "/srv"]).status !== 0 &&
          "this machine gives no name spaces";

/** $1 becomes /srv, $2 is /srv/maceken. Units are in /srv/units: those that this machine has would start its services again. */
const boot = `set -e
mount --bind "$2" "$1/maceken"
mount --rbind "$1" /srv
mount -t proc none /proc
mount --bind /proc/sys /proc/sys
mount -o remount,bind,ro /proc/sys
mount -o remount,bind,ro /
for place in /run /tmp /var/tmp /var/lib /var/cache /var/log; do mount -t tmpfs none $place; done
umount -l /sys
mount -t sysfs -o ro none /sys
mount -t cgroup2 none /sys/fs/cgroup
exec env -i container=test SYSTEMD_UNIT_PATH=/srv/units ${systemd} --unit=test.target --log-target=null`;

let made = 0;

export class SystemdMachine {
  readonly #group = join(groups()!, `maceken-test-${process.pid}-${made++}`);
  readonly #process: ChildProcess;

  /** `folder` becomes /srv, and `repository` /srv/maceken. */
  constructor(folder: string, repository: string) {
    for (const name of ["maceken", "units"]) mkdirSync(join(folder, name), { recursive: true });
    // Units ask for these by default.
    for (const name of ["test", "basic", "sysinit", "shutdown"])
      writeFileSync(join(folder, `units/${name}.target`), `[Unit]\nDescription=${name}\nDefaultDependencies=no\n`);
    mkdirSync(this.#group);
    const start = `echo $$ > ${this.#group}/cgroup.procs && exec setpriv --pdeathsig KILL unshare "$@"`;
    const args = ["-c", start, "sh", ...apart, "sh", "-c", boot, "sh", folder, repository];
    this.#process = spawn("sh", args, { stdio: ["ignore", "ignore", "inherit"] });
  }

  /** Of the process above all of its processes, as this machine numbers it. */
  get pid(): number {
    return this.#process.pid!;
  }

  async ready(): Promise<void> {
    while (this.run("systemctl", "is-active", "test.target").status !== 0) {
      if (this.#process.exitCode !== null) throw new Error(`systemd ended with exit code ${this.#process.exitCode}`);
      await delay(50);
    }
  }

  /** Runs a command there, for a minute at most. */
  run(...command: string[]): SpawnSyncReturns<string> {
    const { pid } = this.#process;
    const first = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim();
    return spawnSync("nsenter", ["--target", first, "--all", ...command], { encoding: "utf8", timeout: 60_000 });
  }

  async stop(): Promise<void> {
    const ended = new Promise((resolve) => this.#process.once("exit", resolve));
    this.#process.kill("SIGKILL");
    await ended;
    while (!removeGroup(this.#group)) await delay(20);
  }
}

/** False while a process in it is still ending. */
function removeGroup(group: string): boolean {
  try {
    for (const entry of readdirSync(group, { withFileTypes: true }))
      if (entry.isDirectory()) removeGroup(join(group, entry.name));
    rmdirSync(group);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EBUSY") return false;
    throw error;
  }
}
