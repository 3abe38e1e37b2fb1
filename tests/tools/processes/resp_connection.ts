// A trial's connection to a node process.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Connection } from "../trials/cluster.ts";
import type { RespClient } from "../../../effects/testing/processes/resp_client.ts";
import { isValue, outcomeOf, toRedisCommand } from "../../../effects/testing/processes/resp_operations.ts";

export function respConnection(client: RespClient): Connection {
  return {
    invoke: async (request, timeoutMs) => outcomeOf(request, await client.ask(toRedisCommand(request), timeoutMs)),
    localValues: (keys, timeoutMs) => localValues(client, keys, timeoutMs),
  };
}

async function localValues(
  client: RespClient,
  keys: readonly string[],
  timeoutMs: number,
): Promise<Option<readonly (string | null)[]>> {
  const words = [["READONLY"], ...keys.map((key) => ["GET", key]), ["READWRITE"]];
  const [readOnly, ...outcomes] = await Promise.all(words.map((request) => client.ask(request, timeoutMs)));
  if (readOnly.type !== "Reply") return O.none;
  const values = outcomes.slice(0, -1).flatMap((outcome) =>
    outcome.type === "Reply" && isValue(outcome.reply) ? [outcome.reply] : []
  );
  return values.length === keys.length ? O.some(values) : O.none;
}
