// Reads the data directory of a node as the history of its machine, for `checkMachine`.
export type { NodeHistory } from "./node_history.ts";
export { readHistory } from "./read_history.ts";
