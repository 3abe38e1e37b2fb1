// The rows that servers, clients and recorders share. The options of a node are in `node/contract/option_table.ts`.
import type { OptionRow } from "./decode.ts";
import { ALLOW_LIST, isFunction, LOGGER, nullable } from "./types.ts";

/** A function, which may be a method of the program's class. */
export const CALLBACK: OptionRow = { inherited: isFunction };

/** Unlike a node, these components may never log, so programs have run with a logger that cannot work. */
export const LOGGER_OPTION: Readonly<Record<"logger", OptionRow>> = {
  logger: { type: nullable(LOGGER), ifInvalid: "log" },
};

export const ALLOW_LISTS: Readonly<Record<"hosts" | "origins", OptionRow>> = {
  hosts: { type: ALLOW_LIST },
  origins: { type: ALLOW_LIST },
};
