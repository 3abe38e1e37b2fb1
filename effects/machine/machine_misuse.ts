/** Thrown by `apply` if the program is at fault and the entry is not. Skipping that entry would lose a write for nothing. */
export class MachineMisuse extends Error {}
