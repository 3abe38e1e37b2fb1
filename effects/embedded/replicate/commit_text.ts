// Writes the JSON of a `Commit` (see `store_machine.ts`), and splits it into parts that each fit into one command. A
// commit also tells the replicas which idempotency keys and which writers' tokens to forget.
import { NODE_DEFAULTS } from "../../runtime/node/contract/option_table.ts";
import { retentionOf, SESSION_LIMITS } from "../../runtime/session/limits.ts";
import type { MemberOptions } from "./member_options.ts";
import { FENCE_WRITER, type StoreMachine, type StoreNode } from "./store_machine.ts";
import { type CommitDraft, MAX_PART_LENGTH } from "./commit_draft.ts";

/** The room for a part's header within a command. */
const MAX_HEADER_BYTES = 200;

const MAX_FORMER_WRITERS = 16;

/** The JSON of the draft as a `Commit`, split into the texts of its parts. */
export function commitTexts(
  draft: CommitDraft,
  machine: StoreMachine,
  node: StoreNode,
  options: Omit<MemberOptions, "id">,
): readonly string[] {
  const { appVersion = 0, maxCommandBytes = NODE_DEFAULTS.maxCommandBytes } = options;
  // The patches are JSON already, so the commit is put together as text.
  const initial = draft.initial === undefined ? "" : `"initial":${draft.initial},`;
  const expiredKeys = countExpiredKeys(machine, node, options);
  const keys = `"expiredKeys":${expiredKeys},"keys":${JSON.stringify([...draft.keys.values()])}`;
  const patches = `"patches":[${draft.patches.join(",")}]`;
  const text = `{${initial}${formerWritersField(machine, node)}"version":${appVersion},${keys},${patches}}`;
  return split(text, maxPartLength(maxCommandBytes));
}

/**
 * Lists the former members whose tokens the commit drops, because every deploy of ephemeral members leaves some behind. The
 * newest stay, because their writers may still run.
 */
function formerWritersField({ tokens }: StoreMachine, node: StoreNode): string {
  if (tokens.size <= MAX_FORMER_WRITERS) return "";
  const { members, removed = [] } = node.status();
  const kept = [FENCE_WRITER, ...members.map(({ id }) => id), ...removed];
  const former = [...tokens.keys()].filter((id) => !kept.includes(id)).slice(0, -MAX_FORMER_WRITERS);
  return former.length > 0 ? `"formerWriters":[${former}],` : "";
}

/** How many of the oldest idempotency keys expire. As in a node, the newest stay, and all younger than `rememberMs`. */
function countExpiredKeys(machine: StoreMachine, node: StoreNode, options: Omit<MemberOptions, "id">): number {
  const { requestTimeoutMs = 0, sessions } = options;
  const excess = machine.keys.size - (sessions?.sessions ?? SESSION_LIMITS.sessions);
  if (!(excess > 0)) return 0;
  const oldest = node.now() - retentionOf(sessions, requestTimeoutMs).rememberMs;
  let count = 0;
  for (const { time } of machine.keys.values()) {
    if (time >= oldest) break;
    count++;
    if (count === excess) break;
  }
  return count;
}

/** A UTF-16 code unit takes up to three bytes. */
function maxPartLength(maxCommandBytes: number): number {
  return Math.max(2, Math.min(MAX_PART_LENGTH, Math.floor((maxCommandBytes - MAX_HEADER_BYTES) / 3)));
}

/** Splits a string into pieces of at most `maxLength`, without separating a surrogate pair. */
function split(text: string, maxLength: number): readonly string[] {
  const pieces: string[] = [];
  let start = 0;
  while (start < text.length) {
    let end = start + maxLength;
    if (isLowSurrogate(text.charCodeAt(end))) end--;
    pieces.push(text.slice(start, end));
    start = end;
  }
  return pieces;
}

function isLowSurrogate(codeUnit: number): boolean {
  return (codeUnit & 0xfc00) === 0xdc00;
}
