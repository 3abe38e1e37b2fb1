// Tells whether RaftKV's log holds a client's data. A cluster without any may still give way to another one.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { CommandReader } from "../../runtime/node/forming/node_view.ts";
import { kvCommandCodec } from "../machine/command_codec.ts";
import { COLUMN_FAMILIES } from "../store/pair.ts";
import type { KvStore } from "../store/store.ts";

/** The requests of `shareBudget`, which no client has sent. */
const OWN_REQUEST = /^config (budget|version)$/;

/** Common requests that leave an empty store empty. */
const ADDS_NOTHING =
  /^(clear|config|del|delete|p?expire|[hx]del|b?[lr]pop|b?lmove|b?rpoplpush|publish|script|[lsz]rem|take|unlink|b?zpopm(in|ax))\b/i;

/** Blocking pops, limits and loaded scripts are in the log too, so only the data shows whether a client has written. */
export function kvCommandReader(store: KvStore): CommandReader {
  let hasData = false;
  return {
    isChange(command, isApplied) {
      if (hasData) return true;
      // The command may never be applied, because the other members of this cluster have given way.
      if (!isApplied) return requestsIn(command).every((request) => ADDS_NOTHING.test(request)) ? false : undefined;
      const counts = COLUMN_FAMILIES.map((family) => store.count(family));
      for (const count of counts) Promise.resolve(count).then((count) => hasData ||= count > 0, () => {});
      return counts.some((count) => typeof count !== "number") ? undefined : counts.some((count) => count !== 0);
    },
    countRequests: (commands) => commands.flatMap(requestsIn).filter((request) => !OWN_REQUEST.test(request)).length,
  };
}

/** The type of a command, or the first two words of each Redis request in it. */
function requestsIn(bytes: Bytes): readonly string[] {
  const command = O.toUndefined(O.fromEither(kvCommandCodec.decode(bytes)));
  if (command?.type !== "Run") return [command?.type ?? "unreadable"];
  const textOf = (word: Bytes): string => new TextDecoder().decode(word.subarray(0, 16));
  return command.calls.flatMap(({ requests }) => requests.map((words) => words.slice(0, 2).map(textOf).join(" ")));
}
