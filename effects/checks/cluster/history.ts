// The events of a test cluster's run: their invariant checks and their message log.
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Check, HostView } from "../invariants/check.ts";
import { linesOfWholeRun, type Link, type WholeRunEvent } from "../../recorder/mod.ts";

/** One event in the run of a test cluster. */
export type ClusterEvent =
  | { readonly type: "started"; readonly node: Node; readonly outbox: Outbox }
  | {
    readonly type: "stepped";
    readonly before: Node;
    readonly message: Message;
    readonly after: Node;
    readonly outbox: Outbox;
  }
  | { readonly type: "sent"; readonly message: PeerMessage }
  | { readonly type: "lost"; readonly message: PeerMessage; readonly reason: "dropped" | "partitioned" | "down" }
  | { readonly type: "crashed"; readonly id: NodeId }
  | { readonly type: "linksChanged"; readonly blocked: readonly Link[] };

/** A linked list, newest event first, so that forks of a run share their common prefix. */
export type History = { readonly event: ClusterEvent; readonly previous: History } | null;

/** The events after `since`, oldest first. Returns all events if `since` is not a prefix of `history`. */
export function eventsSince(history: History, since: History): ClusterEvent[] {
  const events: ClusterEvent[] = [];
  for (let link = history; link !== null && link !== since; link = link.previous) events.push(link.event);
  return events.reverse();
}

/** Formats a run as a message log in JSON Lines. */
export function toMessageLog(history: History): string {
  const initial = new Map<NodeId, Node>();
  const events = eventsSince(history, null).flatMap((event): readonly WholeRunEvent[] => {
    if (event.type !== "started" || initial.has(event.node.id)) return loggedEvents(event);
    initial.set(event.node.id, event.node);
    return [];
  });
  return Array.from(linesOfWholeRun(initial.values(), events), (line) => `${line}\n`).join("");
}

function loggedEvents(event: ClusterEvent): readonly WholeRunEvent[] {
  switch (event.type) {
    case "started":
      return [{ type: "restart", node: event.node.id, state: event.node }];
    case "stepped":
      return [{ type: "input", node: event.before.id, message: event.message }];
    case "crashed":
      return [{ type: "stop", node: event.id }];
    case "linksChanged":
      return [{ type: "links", blocked: event.blocked }];
    case "lost":
      return [{ type: "loss", reason: event.reason, message: event.message }];
    case "sent":
      return [];
  }
}

/**
 * Runs the invariant checks over histories. Checks are stateful and clusters are not, so this is a cache: extending the
 * history that was checked last costs only the new events, and any other history is checked from its start.
 */
export class HistoryChecker {
  readonly #createChecks: () => readonly Check[];
  #checks: readonly Check[] = [];
  #hosts: HostView[] = [];
  #checked: History = null;

  constructor(createChecks: () => readonly Check[]) {
    this.#createChecks = createChecks;
  }

  /** Checks `history`, which extends `parent`. Throws a `Violation` if an invariant fails. */
  check(history: History, parent: History): void {
    if (history === parent) return;
    const since = parent === this.#checked ? parent : null;
    if (since === null) {
      this.#checks = this.#createChecks();
      this.#hosts = [];
    }
    this.#checked = null; // a violation leaves the checks partly updated
    for (const event of eventsSince(history, since)) this.#observe(event);
    this.#checked = history;
  }

  #observe(event: ClusterEvent): void {
    const hosts = this.#hosts;
    const cluster = { hosts };
    switch (event.type) {
      case "started": {
        const { node, outbox } = event;
        const host = this.#update(node, (hosts[node.id - 1]?.incarnation ?? 0) + 1);
        return this.#checks.forEach((check) => check.started?.(host, node, outbox, cluster));
      }
      case "stepped": {
        const step = { ...event, host: this.#update(event.after, hosts[event.after.id - 1].incarnation) };
        return this.#checks.forEach((check) => check.stepped?.(step, cluster));
      }
      case "sent":
        return this.#checks.forEach((check) => check.released?.(event.message, hosts[event.message.from - 1], cluster));
      case "crashed":
        hosts[event.id - 1] = { ...hosts[event.id - 1], node: null };
        return this.#checks.forEach((check) => check.crashed?.(hosts[event.id - 1], cluster));
      case "lost":
      case "linksChanged":
        return;
    }
  }

  #update(node: Node, incarnation: number): HostView {
    const host = { id: node.id, incarnation, node, log: () => node.log };
    this.#hosts[node.id - 1] = host;
    return host;
  }
}
