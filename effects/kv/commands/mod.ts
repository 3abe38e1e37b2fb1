/**
 * Every command that runs in the state machine. To add one, append it to the list in the file of its data type.
 *
 * @module
 */
import { CommandTable } from "../engine/command_table.ts";
import type { DataCommand } from "../engine/context.ts";
import { inGroup } from "../engine/definition.ts";
import { BITMAP_COMMANDS } from "./bitmaps.ts";
import { EXPIRY_COMMANDS } from "./expiry.ts";
import { HASH_COMMANDS } from "./hashes.ts";
import { KEY_COMMANDS } from "./keys.ts";
import { LCS } from "./lcs.ts";
import { LIST_COMMANDS } from "./lists.ts";
import { SCAN_COMMANDS } from "./scan.ts";
import { SCRIPT_COMMANDS } from "./scripts.ts";
import { SERVER_COMMANDS } from "./server.ts";
import { SET_COMMANDS } from "./sets.ts";
import { SORT_COMMANDS } from "./sort.ts";
import { ALGEBRA_COMMANDS } from "./sorted_sets/algebra.ts";
import { SORTED_SET_COMMANDS } from "./sorted_sets/basic.ts";
import { RANGE_COMMANDS } from "./sorted_sets/ranges.ts";
import { STREAM_COMMANDS } from "./streams.ts";
import { STRING_COMMANDS } from "./strings.ts";

export const DATA_COMMANDS: CommandTable<DataCommand> = new CommandTable([
  ...inGroup("string", [...STRING_COMMANDS, LCS]),
  ...inGroup("bitmap", BITMAP_COMMANDS),
  ...inGroup("generic", [...KEY_COMMANDS, ...EXPIRY_COMMANDS, ...SCAN_COMMANDS, ...SORT_COMMANDS]),
  ...inGroup("hash", HASH_COMMANDS),
  ...inGroup("list", LIST_COMMANDS),
  ...inGroup("set", SET_COMMANDS),
  ...inGroup("sorted-set", [...SORTED_SET_COMMANDS, ...RANGE_COMMANDS, ...ALGEBRA_COMMANDS]),
  ...inGroup("stream", STREAM_COMMANDS),
  ...inGroup("scripting", SCRIPT_COMMANDS),
  ...SERVER_COMMANDS,
]);
