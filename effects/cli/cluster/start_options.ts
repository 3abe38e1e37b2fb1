// The options of `start`.
import { STORES } from "../../kv/serve/settings.ts";
import { flag, negatedFlag, optional, type ValuesOf, withDefault } from "../parameter.ts";
import { integer, listOf, oneOf, origin, text } from "../option_parsers.ts";

/** Offsets from `--port` for each kind of listener. */
export const PORT_OFFSETS = { resp: 0, http: 100, peer: 200, page: 300 } as const;

export const startOptions = {
  data: withDefault("<folder>", "the directory for the nodes' data and logs", text, "./data"),
  nodes: withDefault("<n>", "the number of nodes, 1 to 9", integer({ min: 1, max: 9 }), "3"),
  port: withDefault(
    "<n>",
    "the first Redis port; HTTP starts at +100, peers at +200, and the viewer uses +300",
    integer({ min: 1, max: 65_535 - PORT_OFFSETS.page }),
    "6380",
  ),
  store: withDefault("<kind>", "the key-value store: sqlite or memory", oneOf(STORES), "sqlite"),
  cors: optional("<list>", "origins allowed by CORS: https://shop.example, or *", listOf(origin)),
  allowHost: optional("<list>", "additional Host names to serve over HTTP, besides localhost", listOf(text)),
  view: negatedFlag("disable recording and the live viewer"),
  json: flag("print one JSON object when the nodes are ready"),
};

/** The parsed options of `start`. */
export type StartOptions = ValuesOf<typeof startOptions>;
