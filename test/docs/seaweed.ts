/** A real S3 server on loopback, which checks signatures: SeaweedFS, from `$MACEKEN_WEED` or installed from conda-forge. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { useS3 } from "../archive/s3-server.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { Started } from "../lib/started.ts";

const version = "4.18";
const portFlags = ["s3", "filer", "volume", "master"].flatMap((server) => [`${server}.port`, `${server}.port.grpc`]);

/** Returns the path of the program; undefined if it is missing, and so is micromamba. */
export function installSeaweed(): string | undefined {
  if (process.env["MACEKEN_WEED"] !== undefined) return process.env["MACEKEN_WEED"];
  const prefix = join(homedir(), ".cache", `maceken-seaweedfs-${version}`);
  const program = join(prefix, "bin/weed");
  if (existsSync(program)) return program;
  if (spawnSync("micromamba", ["--version"]).status !== 0) return undefined;
  const channel = ["--override-channels", "--channel", "conda-forge"];
  execFileSync("micromamba", ["create", "--yes", "--quiet", "--prefix", prefix, ...channel, `seaweedfs=${version}`]);
  return program;
}

/** Points the AWS clients of this process and its children at a new server. Returns a function that starts it, also after a kill. */
export async function prepareSeaweed(program: string, directory: string): Promise<() => Started> {
  const ports = await freePorts(portFlags.length);
  useS3(`http://127.0.0.1:${ports[0]}`);
  const credentials = [
    { accessKey: process.env["AWS_ACCESS_KEY_ID"], secretKey: process.env["AWS_SECRET_ACCESS_KEY"] },
  ];
  const identities = [{ name: "test", credentials, actions: ["Admin", "Read", "Write", "List"] }];
  writeFiles(directory, { "s3.json": JSON.stringify({ identities }) });
  const args = [
    `-logdir=${directory}`,
    "server",
    `-dir=${directory}`,
    "-ip=127.0.0.1",
    "-ip.bind=127.0.0.1",
    "-master.telemetry=false",
    "-master.peers=none",
    "-master.volumeSizeLimitMB=16",
    "-volume.max=32",
    "-filer.localSocket=filer.sock",
    "-s3",
    "-s3.config=s3.json",
    "-s3.localSocket=s3.sock",
    "-s3.port.iceberg=0",
    ...portFlags.map((flag, at) => `-${flag}=${ports[at]}`),
  ];
  return () => new Started(spawn(program, args, { cwd: directory, env: { HOME: directory } }), 5_000);
}
