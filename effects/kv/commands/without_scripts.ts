// The data commands that do not need the Lua interpreter, which cannot be loaded in a browser.
import type { DataCommand } from "../engine/context.ts";
import { inGroup } from "../engine/definition.ts";
import { BITMAP_COMMANDS } from "./bitmaps.ts";
import { EXPIRY_COMMANDS } from "./expiry.ts";
import { HASH_COMMANDS } from "./hashes.ts";
import { KEY_COMMANDS } from "./keys.ts";
import { LCS } from "./lcs.ts";
import { LIST_COMMANDS } from "./lists.ts";
import { SCAN_COMMANDS } from "./scan.ts";
import { SERVER_COMMANDS } from "./server.ts";
import { SET_COMMANDS } from "./sets.ts";
import { SORT_COMMANDS } from "./sort.ts";
import { ALGEBRA_COMMANDS } from "./sorted_sets/algebra.ts";
import { SORTED_SET_COMMANDS } from "./sorted_sets/basic.ts";
import { RANGE_COMMANDS } from "./sorted_sets/ranges.ts";
import { STREAM_COMMANDS } from "./streams.ts";
import { STRING_COMMANDS } from "./strings.ts";

export const COMMANDS_WITHOUT_SCRIPTS: readonly DataCommand[] = [
  ...inGroup("string", [...STRING_COMMANDS, LCS]),
  ...inGroup("bitmap", BITMAP_COMMANDS),
  ...inGroup("generic", [...KEY_COMMANDS, ...EXPIRY_COMMANDS, ...SCAN_COMMANDS, ...SORT_COMMANDS]),
  ...inGroup("hash", HASH_COMMANDS),
  ...inGroup("list", LIST_COMMANDS),
  ...inGroup("set", SET_COMMANDS),
  ...inGroup("sorted-set", [...SORTED_SET_COMMANDS, ...RANGE_COMMANDS, ...ALGEBRA_COMMANDS]),
  ...inGroup("stream", STREAM_COMMANDS),
  ...SERVER_COMMANDS,
];
