// Limits the effect of an unreadable line. It may have been any message, which would turn off the rules that argue from
// a missing one. But it cannot belong to a term that no node had reached yet, so those rules still apply to later
// terms.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { LazyList } from "../../base/collections/lazy_list.ts";

/**
 * For each null in `messages`, which stands for a lost one, the highest term that it can have. Terms never fall, so a
 * node's later answers bound the term that it had then. Two answers are needed, because the first may have been in flight
 * already.
 */
export function termsOfLostMessages(messages: LazyList<PeerMessage | null>): readonly number[] {
  const { highestByNode, highestBeforeLoss } = highestTerms(messages);

  // Walks backwards, with the terms of each node's next two answers. Its highest term stands in for a missing answer.
  const nextAnswers = new Map([...highestByNode].map(([node, term]) => [node, { first: term, second: term }]));
  const bounds: number[] = [];
  for (let i = messages.length - 1; i >= 0; i--) {
    const message = messages.get(i);
    if (message === null) {
      const laterTerms = [...nextAnswers.values()].flatMap(({ first, second }) => [first, second]);
      bounds.push(Math.max(highestBeforeLoss.pop() ?? 0, ...laterTerms));
    } else if (message.type.endsWith("Response") && message.term > 0) {
      nextAnswers.set(message.from, { first: message.term, second: nextAnswers.get(message.from)?.first ?? 0 });
    }
  }
  return bounds.reverse();
}

/** The highest term that each node ever sends, and for each lost message the highest term before it. */
function highestTerms(
  messages: LazyList<PeerMessage | null>,
): { readonly highestByNode: ReadonlyMap<NodeId, number>; readonly highestBeforeLoss: number[] } {
  const highestByNode = new Map<NodeId, number>();
  const highestBeforeLoss: number[] = [];
  let highest = 0;
  for (const message of messages) {
    if (message === null) {
      highestBeforeLoss.push(highest);
    } else {
      highestByNode.set(message.from, Math.max(message.term, highestByNode.get(message.from) ?? 0));
      highest = Math.max(highest, message.term);
    }
  }
  return { highestByNode, highestBeforeLoss };
}
