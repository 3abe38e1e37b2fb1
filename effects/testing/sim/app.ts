// The application under simulation: a state machine and generators for client requests.
import type { Clock } from "../../base/clock/clock.ts";
import type { StateMachine } from "../../machine/state_machine.ts";
import type { Random } from "../../base/random/random.ts";
import type { ClientOperation } from "../history/client_operation.ts";

/** The simulated host's clock and random source. */
export interface MachineContext {
  /** The clock of this host. */
  readonly clock: Clock;
  /** This host's random source, derived from the seed. */
  readonly random: Random;
}

/** An application to simulate. */
export interface App<Command, Reply, Query = unknown, Answer = unknown> {
  /** The name shown in reports. */
  readonly name?: string;
  /** Creates an empty state machine. Called for each node start and for the checker's reference copies. */
  machine(machineContext: MachineContext): StateMachine<Command, Reply, Query, Answer>;
  /**
   * Returns the state that survives a power failure. Used only for machines with `durability`; others recover from the
   * latest snapshot and the log.
   */
  afterCrash?(
    machine: StateMachine<Command, Reply, Query, Answer>,
    machineContext: MachineContext,
  ): StateMachine<Command, Reply, Query, Answer>;
  /** Generates a client's next command. */
  command(random: Random): Command;
  /** Generates a client's next query. If omitted, clients only write. */
  query?(random: Random): Query;
  /** An extra check of the client history at the end of a run. Returns a failure message, or null. */
  judge?(operations: readonly ClientOperation<Command, Reply, Query, Answer>[]): string | null;
}
