/** The options of a node that concern its archive. archiving.ts validates them. */
import type { Duration, DurationLike } from "../base/duration.ts";

export interface ArchiveOptions<Time extends DurationLike = Duration> {
  /**
   * Keeps the log and snapshots in an archive too, from which any turn can be restored: a directory, or `s3://BUCKET/PREFIX`, which needs the
   * package `@aws-sdk/client-s3`. Turns arrive there within some seconds, and never wait for it.
   * @example await startNode({ app, name: "shop", data: "./data", archive: "/mnt/backups" });
   */
  readonly archive?: string | undefined;
  /**
   * How long every turn can be restored from the archive. Objects that only older turns need are removed, once
   * the turns after them are known to be restorable. The newest state is never removed. Default: for ever.
   * @example await startNode({ app, name: "shop", data: "./data", archive: "s3://backups/nodes", keepArchive: "30 d" });
   */
  readonly keepArchive?: Time | undefined;
  /**
   * Lets a node without data start although its archive has turns under its name. The value is the time that MK_ARCHIVE_OTHER_NODE names. It
   * does not cover the turns that this node archives, so the option does no harm if you forget to remove it.
   * @example await startNode({ app, name: "shop", data: "./data", archive: "/mnt/backups", startEmpty: "2027-03-01T09:30:12.345Z" });
   */
  readonly startEmpty?: string | undefined;
}
