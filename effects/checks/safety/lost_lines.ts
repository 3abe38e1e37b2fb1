// Limits the effect of a line that cannot be read to the terms that it can belong to.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { LazyList } from "../../base/collections/lazy_list.ts";

/**
 * For each null in `messages`, which stands for a lost one, the highest term that it can have. Terms never fall, so a
 * node's later answers bound the term that it had then. Its first one may have been in flight already.
 */
export function termsOfLostMessages(messages: LazyList<PeerMessage | null>): readonly number[] {
  /** The terms of each node's next two answers. Its highest term stands in for those that it never gives. */
  const next = new Map<NodeId, readonly [number, number]>();
  let highest = 0;
  /** For each lost message, the highest term before it. */
  const before: number[] = [];
  for (const message of messages) {
    if (message === null) before.push(highest);
    else {
      const term = Math.max(message.term, next.get(message.from)?.[0] ?? 0);
      next.set(message.from, [term, term]);
      highest = Math.max(highest, term);
    }
  }
  const bounds: number[] = [];
  for (let at = messages.length - 1; at >= 0; at--) {
    const message = messages.get(at);
    if (message === null) bounds.push(Math.max(before.pop() ?? 0, ...[...next.values()].flat()));
    else if (message.type.endsWith("Response") && message.term > 0) {
      next.set(message.from, [message.term, next.get(message.from)?.[0] ?? 0]);
    }
  }
  return bounds.reverse();
}
