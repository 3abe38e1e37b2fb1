// Describes how a request was forwarded between nodes.
import type { NodeId } from "../../../core/entry.ts";
import type { Ticket } from "../../../core/message.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { whyNotReceived } from "./describe_delivery.ts";
import type { Narrator } from "../common/sentence.ts";
import type { Hop } from "./route.ts";
import { capital } from "../../runtime/words.ts";

/** Raft does not report the failure of a forwarded request to the node that forwarded it. */
export const HOST_NOT_NOTIFIED = "Its host is not notified and waits until it times out.";

/** `node 3 forwarded it to node 2, which forwarded it in step 40 to leader 1`. `last` labels the final receiver. */
export function describeRoute(hops: readonly Hop[], last: "leader" | "node" = "leader"): string {
  return hops.map(({ from, sent, to }, i) => {
    const whom = `${i === hops.length - 1 ? last : "node"} ${to}`;
    return i === 0 ? `node ${from} forwarded it to ${whom}` : `which forwarded it in step ${sent} to ${whom}`;
  }).join(", ");
}

/** Reports where the request in step `number` originated, if that was another recorded step. */
export function narrateSubmitter(
  { asked, node, ticket }: { readonly asked: number | null; readonly node: NodeId; readonly ticket: Ticket | null },
  number: number,
  narrator: Narrator,
): void {
  if (asked === null || asked === number) return;
  narrator.say(1, `The host of node ${node} submitted the request in step ${asked}, with ticket ${ticket}.`, [asked]);
}

/** Reports that the last hop of a route has no recorded receipt. */
export function narrateLost(timeline: Timeline, hops: readonly Hop[], lost: Hop, narrator: Narrator): void {
  const sent = hops.length === 1 ? ` in step ${lost.sent}` : "";
  const way = capital(describeRoute(hops, "node"));
  const result = lost.fate === "unknown" ? "The outcome is unknown." : HOST_NOT_NOTIFIED;
  narrator.say(1, `${way}${sent}, but ${whyNotReceived(timeline, lost)}. ${result}`, [lost.sent]);
}
