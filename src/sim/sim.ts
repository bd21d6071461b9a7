/**
 * `maceken/sim`, the simulator: you declare a world, and it is simulated on virtual time, with faults of every
 * kind, and with the code that runs in production. The same seed gives the same run again.
 */
export * from "./world/declarations.ts";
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
