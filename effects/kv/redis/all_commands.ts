// Builds the table of the commands that Redis clients can send.
import { DATA_COMMANDS } from "../commands/mod.ts";
import { CommandTable } from "../engine/command_table.ts";
import { CLIENT } from "./commands/client.ts";
import { CLUSTER, ROLE, WAIT } from "./commands/cluster.ts";
import { commandCommand } from "./commands/command.ts";
import { CONFIG } from "./commands/config.ts";
import { dataCommand } from "./commands/data.ts";
import { INFO, MONITORING_COMMANDS, TIME } from "./commands/info.ts";
import { RAFT } from "./commands/raft.ts";
import { transactionCommands } from "./commands/transactions.ts";
import type { CommandSpec } from "./context.ts";
import * as connection from "./commands/connection.ts";
import * as publish from "./commands/publish.ts";

/**
 * Combines the commands that this node answers itself with those that run in the state machine. If both have a name,
 * such as `INFO`, clients get the local one, and only scripts get the other.
 */
export function allCommands(): CommandTable<CommandSpec> {
  const local = [
    ...Object.values(connection),
    ...transactionCommands(() => table),
    CLIENT,
    CONFIG,
    INFO,
    TIME,
    ROLE,
    CLUSTER,
    RAFT,
    WAIT,
    ...MONITORING_COMMANDS,
    ...Object.values(publish),
    commandCommand(() => table),
  ];
  const data = DATA_COMMANDS.all.filter(({ flags, name }) =>
    !flags.includes("internal") && !local.some((spec) => spec.name === name)
  );
  const table: CommandTable<CommandSpec> = new CommandTable([...data.map(dataCommand), ...local]);
  return table;
}
