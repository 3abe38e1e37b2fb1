// Distinguishes a program's changes from the commands that `replicate` and `runOnLeader` propose by themselves, such as
// the fence base and requests for a turn. A newly formed cluster that holds no change may still be abandoned, so that
// its processes can join another one.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { CommandReader } from "../../runtime/node/forming/node_view.ts";
import { FENCE_WRITER } from "./store_machine.ts";
import { COMMAND_CODEC, type Part } from "./store_commands.ts";

/** The end of the JSON of a commit without patches or idempotency keys. Release 0.5.0 writes no `noOps` field. */
const EMPTY_COMMIT = '"keys":[],"patches":[]}';

/** Reads the encoded commands of both jobs and stores, because a tie-breaker does not know which of them it serves. */
export const PROGRAM_COMMANDS: CommandReader = {
  isChange(command) {
    const part = decodePart(command);
    if (part === undefined) return !new TextDecoder().decode(command).startsWith("fence base ");
    return isLastPart(part) && countNoOps(part) === undefined;
  },
  countRequests(commands) {
    const commits = commands.flatMap((command) => decodePart(command) ?? []).filter(isLastPart);
    // Of the commits that were computed from one revision, only the first applies.
    const applied = new Map(commits.toReversed().map((commit) => [commit.base, commit]));
    return [...applied.values()].reduce((sum, commit) => sum + (countNoOps(commit) ?? 0), 0);
  },
};

function decodePart(command: Bytes): Part | undefined {
  const decoded = COMMAND_CODEC.decode(command);
  return E.isRight(decoded) && "writer" in decoded.right ? decoded.right : undefined;
}

/** Only the last part of a commit applies it, and a request for a turn has no parts. */
function isLastPart({ count, index }: Part): boolean {
  return index === count - 1;
}

/** The number of actions in a commit that changes nothing, and otherwise undefined. */
function countNoOps({ noOps, text, turnMs, writer }: Part): number | undefined {
  if (noOps !== undefined || !text.endsWith(EMPTY_COMMIT)) return noOps;
  // A writer needs a turn only for actions, so there was at least one.
  return writer !== FENCE_WRITER && turnMs > 0 ? 1 : 0;
}
