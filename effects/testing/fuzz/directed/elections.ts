// The moves of a directed schedule (`director.ts`) that make a chosen node campaign or lead. They can only choose which messages
// arrive: a node campaigns once it is cut off from the leader, and wins once it is connected to enough voters.
import { nodesInWords } from "../../../base/words.ts";
import type { Cluster } from "../cluster.ts";
import { allows } from "../run_settings.ts";
import type { Traffic } from "./traffic.ts";
import { MAX_SILENCE, type Router, type Star } from "./router.ts";
import { describeReach, MAX_CAMPAIGN_WAIT, peersOf, ROUND_TRIP, type Script } from "./waits.ts";

const MAX_ELECTION_ATTEMPTS = 3;

export class Elections {
  readonly #cluster: Cluster;
  readonly #router: Router;
  /** The candidates whose vote requests are held back for a later move, each with the term of those requests. */
  readonly #timedOut = new Map<number, number>();

  constructor(cluster: Cluster, readonly traffic: Traffic, router: Router) {
    this.#cluster = cluster;
    this.#router = router;
  }

  /** Lets the star's center campaign once, or continue the campaign that `timeOut` has begun. */
  *campaign(star: Star): Script {
    if (!this.#timedOut.has(star.center)) yield* this.awaitCampaign(star.center, "candidate");
    yield* this.#collectVotes(star);
  }

  #isLeader(id: number): boolean {
    return this.traffic.leader?.node === id && this.traffic.node(id).role === "leader";
  }

  /** The nodes that still hear from the leader during a campaign. With pre-votes, they would refuse the candidate. */
  #followersOf(leader: number): readonly number[] {
    return this.#router.star?.center === leader && !this.traffic.usesPreVote ? this.#router.star.peers : [];
  }

  /** Cuts these nodes off from the leader until each has begun a campaign. Their requests are held back. */
  *timeOut(nodes: readonly number[]): Script {
    const { leader } = this.traffic;
    const ids = nodes.filter((id) => id !== leader?.node);
    if (leader === null) return;
    this.#cluster.note(`${nodesInWords(ids.toSorted())} hear from no leader`);
    this.#router.mayTimeOut = ids;
    const peers = this.#followersOf(leader.node).filter((peer) => !ids.includes(peer));
    this.#router.connect({ center: leader.node, peers, isAnswered: false });
    yield { timeouts: MAX_CAMPAIGN_WAIT, until: () => ids.every((id) => this.traffic.node(id).term > leader.term) };
    for (const id of ids) this.#timedOut.set(id, leader.term + 1);
  }

  /**
   * Cuts node `id` off from the leader until it campaigns. With `cutOff` set to "all", the other nodes hear from no leader
   * either, because some implementations refuse to vote while they do.
   */
  *awaitCampaign(id: number, cutOff: "candidate" | "all"): Script {
    const silencesAll = cutOff === "all";
    const node = this.traffic.node(id);
    const { campaigns } = node;
    if (this.#isLeader(id)) return;
    const step = node.role === "leader" ? "learns of the later term, and then " : "";
    this.#cluster.note(`node ${id} ${step}hears from no leader${silencesAll ? ", nor do the others" : ""}`);
    this.#router.mayTimeOut = silencesAll && !this.traffic.usesPreVote ? this.#cluster.ids : [id];
    const leader = this.traffic.leader?.node ?? id;
    const followers = silencesAll ? [] : this.#followersOf(leader);
    // A deposed leader must first learn of the later term.
    if (node.role === "leader") {
      this.#router.connect({ center: id, peers: [leader], isAnswered: true });
      yield { timeouts: 2 * MAX_SILENCE, until: () => node.role !== "leader" };
    }
    // The answers to the leader's last appends are held back for its next term.
    this.#router.connect({ center: leader, peers: followers.filter((peer) => peer !== id), isAnswered: false });
    yield { timeouts: MAX_CAMPAIGN_WAIT, until: () => node.campaigns > campaigns };
  }

  /** Connects a candidate, and delivers those requests and votes of its term that were held back. */
  *#collectVotes(star: Star): Script {
    const { center } = star;
    const node = this.traffic.node(center);
    this.#router.connect(star);
    this.#router.mayTimeOut = [];
    const term = this.#timedOut.get(center) ?? node.term;
    this.#timedOut.delete(center);
    this.#cluster.note(`${node.role === "candidate" ? "candidate" : "node"} ${center} ${describeReach(star)}`);
    if (allows(this.#cluster.settings, "delays")) this.#router.releaseCampaign(term);
    yield { timeouts: 2 * ROUND_TRIP, until: () => node.role === "leader" && star.isAnswered };
  }

  /** Lets node `id` campaign until it leads. The first attempt reaches only `peers`, and later ones reach all nodes. */
  *elect(id: number, peers: readonly number[]): Script {
    const node = this.traffic.node(id);
    for (let attempt = 0; attempt < MAX_ELECTION_ATTEMPTS && !this.#isLeader(id); attempt++) {
      const isFirst = attempt === 0;
      const isLast = attempt === MAX_ELECTION_ATTEMPTS - 1;
      const isCampaigning = isFirst && node.role === "candidate" && this.#router.star?.center === id;
      if (!isCampaigning) yield* this.awaitCampaign(id, isLast ? "all" : "candidate");
      yield* this.#collectVotes({ center: id, peers: isFirst ? peers : peersOf(this.#cluster, id), isAnswered: true });
      // A winner may send nothing until its next heartbeat.
      if (node.role === "candidate") yield { timeouts: MAX_SILENCE, until: () => node.role !== "candidate" };
    }
  }
}
