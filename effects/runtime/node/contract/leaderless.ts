// Lets the servers of this package know that their node has probably lost its majority, without a public field.

/** The key in a node's status that is true after three election timeouts without a leader, and otherwise absent. */
export const HAS_LOST_MAJORITY: unique symbol = Symbol("hasLostMajority");

export function hasLostMajority(status: object): boolean {
  return HAS_LOST_MAJORITY in status;
}
