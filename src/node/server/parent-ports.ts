/**
 * HTTP in a process whose parent has the ports and gives it connections, as the parts of `maceken run --parts` have. A node of
 * this process that is to listen at such a port binds nothing. How the connections travel is the command's matter.
 */
import type { HostPort } from "../../transport/transport.ts";
import type { HttpAddresses, HttpPort, NodeHttp } from "./node-http.ts";

export interface ParentPorts {
  /** Where the parent listens. */
  readonly addresses: HttpAddresses;
  /** From now on, this gets the connections. */
  served(http: NodeHttp): void;
  /** The node is in another process. `forwards`: requests that still come here are passed on to it. */
  moved(forwards: boolean): void;
}

let ports: ParentPorts | undefined;

/** Call it before the node starts. */
export function useParentPorts(given: ParentPorts): void {
  ports = given;
}

/** Whether this process is a child of `maceken run`. Supervisors then know the node by the parent. */
export function hasParent(): boolean {
  return ports !== undefined;
}

/** Undefined if this process has to listen at `at` itself. */
export function parentAt(at: HostPort, port: HttpPort): ParentPorts | undefined {
  return ports?.addresses[port]?.port === at.port ? ports : undefined;
}
