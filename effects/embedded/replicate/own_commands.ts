// Tells a program's changes from the commands that `replicate` and `runOnLeader` propose by themselves. A cluster that
// holds only the latter may still give way to another one.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { CommandReader } from "../../runtime/node/forming/node_view.ts";
import { COMMAND_CODEC, FENCE_WRITER, type Part } from "./store_machine.ts";

/** How a commit without changes or idempotency keys ends. Release 0.5.0 writes no mark, and recognizes ours by this. */
const EMPTY_COMMIT = '"keys":[],"patches":[]}';

/** Takes the encoded commands of a job or a store, because a tie-breaker does not know which of them it serves. */
export const PROGRAM_COMMANDS: CommandReader = {
  isChange(command) {
    const part = partIn(command);
    if (part === undefined) return !new TextDecoder().decode(command).startsWith("fence base ");
    return isLastPart(part) && noOpsIn(part) === undefined;
  },
  countRequests(commands) {
    const commits = commands.flatMap((command) => partIn(command) ?? []).filter(isLastPart);
    // Of the commits that were computed from one revision, only the first applies.
    const applied = new Map(commits.toReversed().map((commit) => [commit.base, commit]));
    return [...applied.values()].reduce((sum, commit) => sum + (noOpsIn(commit) ?? 0), 0);
  },
};

function partIn(command: Bytes): Part | undefined {
  const decoded = COMMAND_CODEC.decode(command);
  return E.isRight(decoded) && "writer" in decoded.right ? decoded.right : undefined;
}

/** Only the last part of a commit applies it, and a request for a turn has no parts. */
function isLastPart({ count, index }: Part): boolean {
  return index === count - 1;
}

/** The number of actions in a commit that changes nothing, and otherwise undefined. */
function noOpsIn({ noOps, text, turnMs, writer }: Part): number | undefined {
  if (noOps !== undefined || !text.endsWith(EMPTY_COMMIT)) return noOps;
  // A writer needs a turn only for actions, so there was at least one.
  return writer !== FENCE_WRITER && turnMs > 0 ? 1 : 0;
}
