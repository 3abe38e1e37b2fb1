// The options of `recover`.
import { STORES } from "../../kv/serve/settings.ts";
import { flag, json, optional, required, type ValuesOf, withDefault } from "../parameter.ts";
import { oneOf, positive, text } from "../option_parsers.ts";

export const recoverOptions = {
  forceNewCluster: flag("make this node the only member; the other members can never return"),
  skipEntry: optional("<index>", "remove the command at which every node stops; run on every node", positive),
  id: required("<n>", "the surviving node; choose the one with the most up-to-date log", positive),
  data: required("<folder>", "the node's data directory", text),
  yes: flag("skip the confirmation prompt"),
  store: withDefault("<kind>", "the node's key-value store: sqlite or memory", oneOf(STORES), "sqlite"),
  json,
};

/** The parsed options of `recover`. */
export type RecoverOptions = ValuesOf<typeof recoverOptions>;
