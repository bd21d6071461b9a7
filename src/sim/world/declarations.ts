/** What a user needs to declare a world. `maceken/sim` and `maceken/check` both export all of it. */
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
} from "./world-definition.ts";
export { closure } from "./closure.ts";
export { CallHistory, type SequentialModel, type TimedCall } from "./linearizability.ts";
