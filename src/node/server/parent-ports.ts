/**
 * HTTP in a process whose parent has the ports and passes connections to it, as with `maceken run --parts`. A node that
 * is to listen at such a port binds nothing. cluster/parts/parent-link.ts receives the connections.
 */
import type { HostPort } from "../../transport/transport.ts";
import type { HttpAddresses, HttpPort, NodeHttp } from "./node-http.ts";

export interface ParentPorts {
  /** See log/disk/parent-file-node.ts. Undefined if the log is in a database. */
  readonly name: string | undefined;
  /** The addresses at which the parent listens. */
  readonly addresses: HttpAddresses;
  /** Called with the server that gets the connections from now on. */
  served(http: NodeHttp): void;
  /**
   * Called when the node has moved to another process. `forwards` says that requests which still come here are
   * forwarded to it.
   */
  moved(forwards: boolean): void;
}

let ports: ParentPorts | undefined;

/** Call this before the node starts. */
export function useParentPorts(given: ParentPorts): void {
  ports = given;
}

/** Whether this process is a child of `maceken run`. Supervisors then know the node by the parent. */
export function hasParent(): boolean {
  return ports !== undefined;
}

export function nameOfParent(): string | undefined {
  return ports?.name;
}

/** Returns the parent's ports, or undefined if this process has to listen at `at` itself. */
export function parentAt(at: HostPort, port: HttpPort): ParentPorts | undefined {
  return ports?.addresses[port]?.port === at.port ? ports : undefined;
}
