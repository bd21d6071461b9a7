/**
 * `maceken/sim`, the simulator: you declare a world, and it is simulated on virtual time, with faults of every
 * kind, and with the code that runs in production. The same seed gives the same run again.
 */
export {
  always,
  call,
  eventually,
  eventuallyAlways,
  everyStep,
  leadsTo,
  linearizable,
  sometimes,
  world,
  WorldDefinition,
  type AnyProperty,
  type Calls,
  type ClientCall,
  type ClientProgram,
  type KindCalls,
  type MessageView,
  type NodeDeclaration,
  type Predicate,
  type Property,
  type WorldOptions,
  type WorldView,
} from "./world/world-definition.ts";
export { closure } from "./world/closure.ts";
export { CallHistory, type SequentialModel, type TimedCall } from "./world/linearizability.ts";
export { maskedFaults, unmaskedFaults, type FaultKind, type PlannedFault } from "./faults/fault-plan.ts";
export {
  simulate,
  type Answered,
  type MadeCall,
  type SimulateOptions,
  type SimulationFigures,
  type SimulationResult,
  type SimulationViolation,
} from "./simulate.ts";
export type { FailedMessage } from "./judges/failed-calls.ts";
export type { TraceLine } from "./time/timeline.ts";
