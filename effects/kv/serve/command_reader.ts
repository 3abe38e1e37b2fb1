// Lets the runtime find out whether RaftKV's log holds any data of a client. A newly formed cluster without such data
// may still be abandoned, so that its nodes can join another one.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { CommandReader } from "../../runtime/node/forming/node_view.ts";
import { kvCommandCodec } from "../machine/command_codec.ts";
import { hasStoredKey } from "../machine/kv_state_machine.ts";
import type { KvStore } from "../store/store.ts";

/** The requests of `shareBudget`, which no client has sent. */
const INTERNAL_REQUEST = /^config (budget|version)$/;

/** Common requests that leave an empty store empty. */
const ADDS_NOTHING =
  /^(clear|config|del|delete|p?expire|[hx]del|b?[lr]pop|b?lmove|b?rpoplpush|publish|script|[lsz]rem|take|unlink|b?zpopm(in|ax))\b/i;

/**
 * Many commands in the log store nothing, such as blocking pops and scripts that poll. Only the store can show whether
 * a client has written a key, so `isChange` returns undefined for a command that has not been applied yet.
 */
export function kvCommandReader(store: KvStore): CommandReader {
  const resumedAt = store.durability?.index ?? 0;
  return {
    isChange(command, isApplied, index) {
      if (hasStoredKey(store)) return true;
      if (requestsIn(command).every((request) => ADDS_NOTHING.test(request))) return false;
      // A durable store does not apply its earlier commands again, and their keys may be gone.
      return isApplied ? index <= resumedAt : undefined;
    },
    countRequests: (commands) =>
      commands.flatMap(requestsIn).filter((request) => !INTERNAL_REQUEST.test(request)).length,
  };
}

/** The type of a command, or the first two words of each Redis request in it. */
function requestsIn(bytes: Bytes): readonly string[] {
  const command = O.toUndefined(O.fromEither(kvCommandCodec.decode(bytes)));
  if (command?.type !== "Run") return [command?.type ?? "unreadable"];
  const textOf = (word: Bytes): string => new TextDecoder().decode(word.subarray(0, 16));
  return command.calls.flatMap(({ requests }) => requests.map((words) => words.slice(0, 2).map(textOf).join(" ")));
}
