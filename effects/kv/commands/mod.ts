// Every command that runs in the state machine. To add one, append it to the list in the file of its data type.
import { CommandTable } from "../engine/command_table.ts";
import type { DataCommand } from "../engine/context.ts";
import { inGroup } from "../engine/definition.ts";
import { SCRIPT_COMMANDS } from "./scripts.ts";
import { COMMANDS_WITHOUT_SCRIPTS } from "./without_scripts.ts";

export const DATA_COMMANDS: CommandTable<DataCommand> = new CommandTable([
  ...COMMANDS_WITHOUT_SCRIPTS,
  ...inGroup("scripting", SCRIPT_COMMANDS),
]);
