// The interface of invariant checks, shared by simulations, reducer tests and replay. A check observes a cluster and
// throws a {@linkcode Violation} when its invariant is broken.
import type { NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Found } from "../../runtime/storage/storage.ts";
import { recognizeAcrossCopies } from "../../base/problem.ts";

/** A check's view of one machine. */
export interface HostView {
  /** The node's id. */
  readonly id: NodeId;
  /** The number of times the node has started. */
  readonly incarnation: number;
  /** The node's state; null while the machine is down. */
  readonly node: Node | null;
  /** The node's log, or the log on its disk while it is down. */
  log(): Log;
}

/** A check's view of the cluster. */
export interface ClusterView {
  /** Every machine that has been part of the cluster. */
  readonly hosts: readonly HostView[];
}

/** One call of the reducer. */
export interface Stepped {
  /** The machine that took the step. */
  readonly host: HostView;
  /** The state before the step. */
  readonly before: Node;
  /** The message that the node received. */
  readonly message: Message;
  /** The state after the step. */
  readonly after: Node;
  /** The resulting effects. */
  readonly outbox: Outbox;
}

/** The state that a node would recover from its disk. */
export type Recovered = Pick<Found, "hardState" | "log">;

/** A named invariant. Implement only the hooks that it needs. */
export interface Check {
  /** The name used in violations. */
  readonly name: string;
  /** Called when a node starts or restarts. */
  started?(host: HostView, node: Node, outbox: Outbox, cluster: ClusterView): void;
  /** Called after each step, before its effects are executed. */
  stepped?(step: Stepped, cluster: ClusterView): void;
  /** Called when a message is passed to the network. */
  released?(message: PeerMessage, host: HostView, cluster: ClusterView): void;
  /** Called when a machine goes down. */
  crashed?(host: HostView, cluster: ClusterView): void;
  /** Called when a machine loses its disk, and with it all votes and acknowledgements. Its id is never reused. */
  wiped?(host: HostView, cluster: ClusterView): void;
  /** Called with the state that a node would recover after a power failure now. */
  audited?(found: Recovered, host: HostView, cluster: ClusterView): void;
}

/** Thrown when an invariant is broken. */
export class Violation extends Error {
  /** The name of the error. */
  override readonly name = "Violation";
  /** The name of the invariant. */
  readonly check: string;
  /** A description of what was observed. */
  readonly sentence: string;

  /** Creates a violation of the invariant named `check`. */
  constructor(check: string, sentence: string) {
    super(`${check}: ${sentence}`);
    this.check = check;
    this.sentence = sentence;
  }
}
recognizeAcrossCopies(Violation, "Violation");

/** Throws a {@linkcode Violation} of the invariant named `check`. */
export function violated(check: string, sentence: string): never {
  throw new Violation(check, sentence);
}
