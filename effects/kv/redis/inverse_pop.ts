// Builds the requests that revert a pop from a list, set or sorted set, given the pop's request and reply. They put the
// elements back if the client has disconnected before it could receive them.
import type { Bytes } from "../../../core/entry.ts";
import { int } from "../commands/parse.ts";
import type { DataCommand } from "../engine/context.ts";
import { forProtocol, type RespReply } from "../engine/reply.ts";
import { fromLatin1, isWord } from "../engine/words.ts";

/** The limits of one request that puts elements back. */
const MAX_PUT_BACK_WORDS = 2_000;

const MAX_PUT_BACK_BYTES = 1 << 20;

/**
 * Reverts a move, unless another client has taken the element, or a pop from a key with a TTL. KEYS: the source, and the
 * destination of a move. ARGV: the deadline or 0, LREM's count, the command that adds the elements, and its arguments.
 */
const PUT_BACK = `
local isNew = redis.call('exists', KEYS[1]) == 0
if KEYS[2] and redis.call('lrem', KEYS[2], ARGV[2], ARGV[4]) == 0 then return end
redis.call(ARGV[3], KEYS[1], unpack(ARGV, 4))
if isNew and ARGV[1] ~= '0' then redis.call('pexpireat', KEYS[1], ARGV[1]) end`;

/** The requests that revert a pop. `deadline` is that of the popped key, or 0 if it had no TTL. */
export function inverseOf(
  { name: fullName, group }: DataCommand,
  request: readonly Bytes[],
  reply: RespReply,
  deadline: number,
): readonly (readonly Bytes[])[] {
  // The blocking form of a command has the prefix `b`.
  const name = fullName.replace(/^b/, "");
  const words = wordsIn(reply);
  if (words.length === 0) return [];
  if (name === "lmove" || name === "rpoplpush") return [inverseOfMove(name, request, words, deadline)];

  const isBlocking = name !== fullName;
  const replyHasKey = isBlocking || name.endsWith("mpop");
  const [key, ...popped] = replyHasKey ? words : [request[1], ...words];
  const add = (command: string, args: readonly Bytes[]): readonly Bytes[] =>
    deadline > 0 ? putBackScript({ keys: [key], deadline, command, args }) : [fromLatin1(command), key, ...args];
  if (group === "set") return batchesOf(popped, 1).map((batch) => add("sadd", batch));
  if (group !== "list") {
    // The reply has each member before its score, and ZADD the reverse. A member that was added again keeps its score.
    const scoresFirst = popped.map((_, i) => popped[i % 2 === 0 ? i + 1 : i - 1]);
    return batchesOf(scoresFirst, 2).map((batch) => add("zadd", [fromLatin1("nx"), ...batch]));
  }
  const isLeft = name === "lmpop" ? isWord(endOfMultiPop(request, isBlocking), "left") : name === "lpop";
  return batchesOf(popped.toReversed(), 1).map((batch) => add(isLeft ? "lpush" : "rpush", batch));
}

/** The word `LEFT` or `RIGHT` in `LMPOP numkeys key... end`, or in `BLMPOP timeout numkeys key... end`. */
function endOfMultiPop(request: readonly Bytes[], isBlocking: boolean): Bytes {
  const numkeysAt = isBlocking ? 2 : 1;
  return request[numkeysAt + 1 + int(request[numkeysAt])];
}

function inverseOfMove(
  name: string,
  request: readonly Bytes[],
  moved: readonly Bytes[],
  deadline: number,
): readonly Bytes[] {
  const fromLeft = name === "lmove" && isWord(request[3], "left");
  const toLeft = name === "rpoplpush" || isWord(request[4], "left");
  return putBackScript({
    keys: request.slice(1, 3),
    deadline,
    removeCount: toLeft ? 1 : -1,
    command: fromLeft ? "lpush" : "rpush",
    args: moved,
  });
}

/** The keys and arguments of `PUT_BACK`. */
interface PutBackInput {
  readonly keys: readonly Bytes[];
  readonly deadline: number;
  readonly removeCount?: number;
  readonly command: string;
  readonly args: readonly Bytes[];
}

function putBackScript({ keys, deadline, removeCount = 0, command, args }: PutBackInput): readonly Bytes[] {
  return [
    ...["eval", PUT_BACK, `${keys.length}`].map(fromLatin1),
    ...keys,
    ...[`${deadline}`, `${removeCount}`, command].map(fromLatin1),
    ...args,
  ];
}

/** The strings in a reply, in order. */
function wordsIn(general: RespReply): readonly Bytes[] {
  const reply = forProtocol(general, 2);
  if ("items" in reply) return reply.items.flatMap(wordsIn);
  return "bytes" in reply ? [reply.bytes] : [];
}

/** Splits elements of `width` words each, because one pop can return more than a request may hold. */
function batchesOf(words: readonly Bytes[], width: number): readonly (readonly Bytes[])[] {
  const batches: Bytes[][] = [];
  let bytes = 0;
  for (let at = 0; at < words.length; at += width) {
    const element = words.slice(at, at + width);
    const size = element[width - 1].length; // a score before the member is too short to matter
    const last = batches.at(-1);
    const hasRoom = last !== undefined && last.length < MAX_PUT_BACK_WORDS && bytes + size <= MAX_PUT_BACK_BYTES;
    if (hasRoom) {
      last.push(...element);
      bytes += size;
    } else {
      batches.push(element);
      bytes = size;
    }
  }
  return batches;
}
