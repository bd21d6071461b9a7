/** Which code runs in the turn, and for which service. That decides what the code may do, and whose work it starts. */
import { type Rollback, saverOf } from "../contract/field-rules.ts";

type Scope = "constructing" | "hook" | "pureCode";

export class RunningCode {
  /** The name of the service whose factory is running. The service is not in the table yet, but may already need its name. */
  constructing: string | undefined;
  /** Names the hook that runs now. */
  hook: string | undefined;
  /** Names the guard, selector or list function that runs now. Such code may depend on nothing but its service. */
  pureCode: string | undefined;
  /** The service for which the turn runs, also if it calls methods of others directly. */
  runsFor: string | undefined;
  /** The service that has last read `this.turn`. */
  lastFacadeService: object | undefined;
  /** The service whose handler, timer or continuation the input has called. */
  handlerService: object | undefined;
  /** The turn is the node's own work, such as a sweep or an operator's command, and not the handling of a service's input. */
  isHousekeeping = false;

  save(): Rollback {
    return saveFields(this);
  }

  /** Gives the scope this name while `run` runs, and then the name that it had before. */
  within<T>(scope: Scope, name: string, run: () => T): T {
    const outer = this[scope];
    this[scope] = name;
    try {
      return run();
    } finally {
      this[scope] = outer;
    }
  }

  runFor(service: string | undefined): void {
    this.runsFor = service;
  }

  noteFacade(service: object | undefined): void {
    this.lastFacadeService = service;
  }

  noteHandler(service: object): void {
    this.handlerService = service;
  }

  noteHousekeeping(): void {
    this.isHousekeeping = true;
  }
}

const saveFields = saverOf<RunningCode>({
  constructing: "scoped",
  hook: "scoped",
  pureCode: "scoped",
  lastFacadeService: "scoped",
  runsFor: "fixed",
  isHousekeeping: "fixed",
  handlerService: "fixed",
});
