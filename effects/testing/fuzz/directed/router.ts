// Decides which messages of a directed run arrive, on behalf of `director.ts`.
//
// The director connects one node at a time, a candidate or a leader, to some of its peers: a "star". The router holds back
// every message outside the star. Such a message stays in `Traffic.sent`, from where a later move may deliver it.
import type { Cluster } from "../cluster.ts";
import { allows } from "../run_settings.ts";
import type { Envelope } from "../envelope.ts";
import type { Sent, Traffic } from "./traffic.ts";

/** In election timeouts: the silence after which an idle node gets its last heartbeat again. */
export const MAX_SILENCE = 0.3;

/** The links that carry messages. */
export interface Star {
  readonly center: number;
  /** The nodes that the center's messages reach. */
  readonly peers: readonly number[];
  /** Whether the messages of those peers reach the center. */
  readonly isAnswered: boolean;
  /** Whether the peers' own requests stay cut, although their answers arrive. */
  readonly cutsRequests?: true;
}

interface RouterHooks {
  /** Schedules an action after this many election timeouts. */
  readonly after: (timeouts: number, action: () => void) => void;
  /** Called for each new message before it is routed. It may change the star. */
  readonly onSend: () => void;
  readonly onFault: (fault: "delays" | "duplicates" | "partitions" | "restarts") => void;
  readonly onRestart: () => void;
}

export class Router {
  /** The nodes whose election timers may expire. Repeated heartbeats keep the others quiet. */
  mayTimeOut: readonly number[] = [];
  readonly #cluster: Cluster;
  readonly #traffic: Traffic;
  readonly #hooks: RouterHooks;
  #star: Star | null = null;
  /** The message that `route` is deciding on. Delivering it now is no delay. */
  #current: Sent | null = null;
  /** For each node, the latest message that should have reset its election timer. */
  readonly #lastContacts = new Map<number, { readonly message: Sent; readonly at: number }>();
  /** The nodes that restart right after their next answer. */
  readonly #pendingRestarts = new Set<number>();

  constructor(cluster: Cluster, traffic: Traffic, hooks: RouterHooks) {
    this.#cluster = cluster;
    this.#traffic = traffic;
    this.#hooks = hooks;
  }

  /** Null while all links carry messages. */
  get star(): Star | null {
    return this.#star;
  }

  connect(star: Star): void {
    this.#star = star;
    this.#hooks.onFault("partitions");
  }

  connectAll(): void {
    this.#star = null;
  }

  restartAfterNextAnswer(id: number): void {
    this.#pendingRestarts.add(id);
  }

  /** Takes a message that a node has just sent. `lose` is set for a call, and makes that call fail. */
  route(envelope: Envelope, deliver: () => void, lose?: () => void): void {
    const message: Sent = this.#traffic.addSend(envelope, () => {
      this.#noteDelivery(message);
      deliver();
    });
    const isRaftAnswer = message.isAnswer && message.kind !== "other";
    if (isRaftAnswer && this.#pendingRestarts.delete(message.from)) {
      this.#hooks.after(0, () => this.#restart(message.from));
    }

    // If this message ends a move, as a new leader's first append does, the star of the next move applies to it.
    this.#current = message;
    this.#hooks.onSend();
    // A call must keep waiting if a later move may still deliver its answer.
    const mayArriveLater = message.isAnswer && allows(this.#cluster.settings, "delays");
    if (this.#isConnected(message)) this.transmit(message, lose);
    else if (!mayArriveLater) lose?.();
    this.#current = null;
  }

  /** Delivers a copy of a message, whether or not its link is part of the star. */
  transmit(message: Sent, lose?: () => void): void {
    if (message.deliveries > 0) this.#hooks.onFault("duplicates");
    else if (message !== this.#current) this.#hooks.onFault("delays");
    message.deliveries++;
    this.#cluster.network.transmit(message.from, message.to, message.deliver, lose);
  }

  /** Delivers the held-back vote requests and votes of `term` whose links are now part of the star. */
  releaseCampaign(term: number): void {
    for (const message of this.#traffic.sent) {
      const isOfCampaign = (message.kind === "vote request" || message.kind === "vote") && message.term === term;
      const isHeldBack = message.deliveries === 0 && message !== this.#current;
      if (isOfCampaign && isHeldBack && this.#isConnected(message)) this.transmit(message);
    }
  }

  /**
   * Periodically sends each idle node its last heartbeat again. That keeps it from campaigning while it is cut off, so that
   * the chosen candidate finds its term unused.
   */
  repeatHeartbeats(): void {
    const { clock, settings } = this.#cluster;
    // With pre-votes, an idle node cannot raise its term, and a heartbeat would make it refuse the candidate.
    if (this.#star !== null && !this.#traffic.usesPreVote) {
      for (const [id, { at, message }] of this.#lastContacts) {
        const isIdle = !this.mayTimeOut.includes(id) && message.term >= this.#traffic.node(id).term;
        if (isIdle && clock.now() - at >= MAX_SILENCE * settings.electionMs) this.transmit(message);
      }
    }
    this.#hooks.after(MAX_SILENCE / 2, () => this.repeatHeartbeats());
  }

  #isConnected({ from, isAnswer, kind, to }: Sent): boolean {
    if (this.#star === null || from === to) return true;
    const { center, cutsRequests, isAnswered, peers } = this.#star;
    // A message of an unknown kind may be an answer, such as a transport's receipt.
    const isRequest = !isAnswer && kind !== "other";
    if (cutsRequests && to === center && isRequest) return false;
    // A node that may time out needs pre-votes before it can campaign.
    if (kind === "pre-vote") return this.mayTimeOut.includes(from) || this.mayTimeOut.includes(to);
    if (from === center) return peers.includes(to);
    return to === center && isAnswered && peers.includes(from);
  }

  #noteDelivery(message: Sent): void {
    const { kind, term, to } = message;
    this.#traffic.addDelivery(message);
    const resetsTimer = (kind === "append" || kind === "vote request") && term >= this.#traffic.node(to).term;
    const latest = this.#lastContacts.get(to)?.message;
    const isOvertaken = latest !== undefined && term === latest.term && message.order < latest.order;
    if (resetsTimer && !isOvertaken) this.#lastContacts.set(to, { message, at: this.#cluster.clock.now() });
  }

  #restart(id: number): void {
    this.#cluster.note(`crash of node ${id}, with a restart at once (it has just answered)`);
    this.#hooks.onFault("restarts");
    this.#cluster.crash(id);
    this.#cluster.start(id);
    this.#traffic.node(id).role = "follower";
    // Repeating its last append could restore what the node has forgotten, and hide the bug.
    this.#lastContacts.delete(id);
    this.#hooks.onRestart();
  }
}
