// Draws the moves of a directed schedule (`moves.ts`) from its seed.
//
// A plan is a series of terms. In each, the leader replicates to some of its peers, and old messages arrive late. The next
// leader is often a former one, or the electable node with the oldest log, because those expose the most bugs.
//
// Users keep seeds in their tests, so the order of the random draws and the probabilities must not change.
import { choices } from "../schedule.ts";
import { MESSAGE_KINDS, type MessageKind, type Move, NEED_PARTITIONS } from "./moves.ts";

/** Each campaign costs more than an election timeout, so their number bounds the length of a run. */
const CAMPAIGNS = 5;
/** With this many candidates in one term, a voter can refuse one, vote for one, and still be asked by another. */
const RIVALS = 3;

/** How often old messages of each kind follow replication. Votes matter more around a campaign. */
const LATE_RATES: Readonly<Record<MessageKind, number>> = {
  "vote request": 0.1,
  "vote": 0.1,
  "append": 0.4,
  "acknowledgement": 0.7,
  "rejection": 0.3,
  "snapshot": 0.7,
};

/** `omitted` has types of events, as for a random schedule. */
export function movesOf(seed: number, size: number, omitted: ReadonlySet<string>): readonly Move[] {
  return new Plan(seed, size, omitted).moves.filter(({ type }) =>
    !omitted.has("partitions") || !NEED_PARTITIONS.includes(type)
  );
}

/** Draws moves at random. It predicts the logs that they produce, so that most campaigns can be won. */
class Plan {
  readonly moves: Move[] = [];
  readonly #random: ReturnType<typeof choices>;
  readonly #nodes: readonly number[];
  /** The number of peers that make a majority with a leader. */
  readonly #quorum: number;
  /** The last entry of each node. */
  readonly #logs: { readonly term: number; readonly index: number }[];
  /** The positions of the leaders so far, one for each planned term. */
  readonly #leaders = [0];
  /** As with random schedules, each one stresses only some faults. */
  readonly #uses: { readonly commands: boolean; readonly restarts: boolean; readonly snapshots: boolean };
  /** The probability that an election has failed campaigns before it, and that it has a rival. */
  readonly #contestRate: number;
  #campaigns = 0;

  constructor(seed: number, size: number, omitted: ReadonlySet<string>) {
    this.#random = choices(seed, "moves");
    this.#nodes = Array.from({ length: size }, (_, i) => i);
    this.#quorum = Math.floor(size / 2);
    this.#logs = this.#nodes.map(() => ({ term: 0, index: 0 }));
    const commands = !omitted.has("proposal");
    this.#uses = {
      commands,
      restarts: !omitted.has("restarts") && seed % 3 === 0,
      snapshots: !omitted.has("snapshots") && seed % 2 === 1,
    };
    this.#contestRate = !commands || seed % 4 === 0 ? 0.6 : 0;
    // The first election is the only one before which all nodes are sure to be in the same term.
    if (size > RIVALS && seed % 6 === 0 && !omitted.has("delays")) this.#electAmongRivals();
    while (this.#campaigns < CAMPAIGNS) this.#elect(this.#lead());
    this.#lead();
  }

  get #leader(): number {
    return this.#leaders[this.#leaders.length - 1];
  }

  #withProbability(rate: number): boolean {
    return this.#random.next() < rate;
  }

  #shuffled<A>(items: readonly A[]): A[] {
    return items.map((item) => ({ item, key: this.#random.next() })).sort((a, b) => a.key - b.key)
      .map(({ item }) => item);
  }

  #peersOf(node: number): number[] {
    return this.#shuffled(this.#nodes.filter((other) => other !== node));
  }

  #compareLogs(a: number, b: number): number {
    return this.#logs[a].term - this.#logs[b].term || this.#logs[a].index - this.#logs[b].index;
  }

  #supportersOf(node: number): number[] {
    return this.#peersOf(node).filter((peer) => this.#compareLogs(node, peer) >= 0);
  }

  #isElectable(node: number): boolean {
    return this.#supportersOf(node).length >= this.#quorum;
  }

  /** Random peers of the leader, too few for a majority with it, but at least one. */
  #minority(): number[] {
    return this.#peersOf(this.#leader).slice(0, Math.max(1, this.#quorum - 1));
  }

  #deliverLate(...kinds: readonly MessageKind[]): void {
    for (const kind of this.#shuffled(kinds)) this.moves.push({ type: "late", kind });
  }

  #maybeRestart(nodes: readonly number[]): void {
    if (!this.#uses.restarts || nodes.length === 0 || !this.#withProbability(0.4)) return;
    this.moves.push({ type: "restart", node: this.#random.oneOf(nodes) });
  }

  /** Adds the moves of one term. Returns the next candidate. */
  #lead(): number {
    const peers = this.#peersOf(this.#leader);
    const former = this.#leaders.at(-2);
    if (!this.#uses.commands) return this.#leadWithoutCommands(peers, former);
    const returning = former !== undefined && this.#withProbability(0.6) ? former : undefined;
    const compacts = this.#uses.snapshots && this.#withProbability(former === undefined ? 0.4 : 0.8);
    const candidate = compacts ? this.#leaveBehind(peers, former) : this.#replicatePartly(peers, returning);
    return candidate ?? this.#endTermWithUncommitted(peers);
  }

  #leadWithoutCommands(peers: readonly number[], former: number | undefined): number {
    this.#replicate(peers.slice(0, this.#random.oneOf([1, peers.length])), 0, this.#withProbability(0.5));
    return former !== undefined && this.#withProbability(0.5) ? former : peers[0];
  }

  /** Makes one node need a snapshot. Usually returns it as the next candidate, because only a campaign shows its log. */
  #leaveBehind(peers: readonly number[], former: number | undefined): number | null {
    const behind = former !== undefined && this.#withProbability(0.7) ? former : peers[0];
    this.#compactWithout(behind);
    return this.#withProbability(0.7) ? behind : null;
  }

  /** `returning` is the former leader if it should lead again. It is returned if it can be elected. */
  #replicatePartly(peers: readonly number[], returning: number | undefined): number | null {
    const { oneOf } = this.#random;
    // A leader that commits too early shows it only while a majority still lacks its entries.
    if (this.#leaders.length > 1) this.#replicate(this.#minority(), oneOf([0, 1, 1]));
    const majority = peers.slice(0, oneOf([this.#quorum, this.#quorum, peers.length]));
    if (returning === undefined) {
      if (this.#withProbability(0.3)) this.#replicate(majority, 1);
      return null;
    }
    this.#replicate([...new Set([returning, ...majority.slice(1)])], 1);
    return this.#isElectable(returning) ? returning : null;
  }

  /** Leaves entries for the next leader to overwrite or to inherit. Returns the next candidate. */
  #endTermWithUncommitted(peers: readonly number[]): number {
    const receivers = this.#quorum > 1 || this.#withProbability(0.3) ? this.#minority() : [];
    this.#replicate(receivers, this.#random.oneOf([2, 6, 6]));
    const electable = peers.filter((node) => this.#isElectable(node));
    if (this.#withProbability(0.7)) electable.sort((a, b) => this.#compareLogs(a, b));
    return electable[0] ?? peers[0];
  }

  /** The leader appends `commands` entries and sends its log to `peers`. Their responses arrive only if `isAnswered`. */
  #replicate(peers: readonly number[], commands: number, isAnswered: boolean = this.#withProbability(0.9)): void {
    const leader = this.#leader;
    this.#maybeRestart(peers);
    this.moves.push({ type: "replicate", peers, commands, isAnswered });
    if (commands > 0) this.#logs[leader] = { term: this.#leaders.length, index: this.#logs[leader].index + commands };
    for (const peer of peers) this.#logs[peer] = this.#logs[leader];
    const kinds = MESSAGE_KINDS.filter((kind) => kind !== "snapshot" || this.#uses.snapshots);
    this.#deliverLate(...kinds.filter((kind) => this.#withProbability(LATE_RATES[kind])));
  }

  /** The leader commits and compacts without an answer from `behind`, which may get the entries all the same. */
  #compactWithout(behind: number): void {
    const { oneOf } = this.#random;
    const peers = this.#peersOf(this.#leader);
    const unanswered = oneOf(["before", "after", "never"]);
    if (unanswered !== "never") this.#replicate([behind], 1, true);
    if (unanswered === "before") this.#replicate([behind], 2, false);
    this.#replicate(peers.filter((peer) => peer !== behind), unanswered === "before" ? 0 : 2, true);
    if (unanswered === "after") this.#replicate([behind], 0, false);
    this.moves.push({ type: "compact", node: this.#leader, kept: unanswered === "never" ? oneOf([0, 0, 1]) : 1 });
    for (const node of peers) {
      if (this.#withProbability(0.2)) this.moves.push({ type: "compact", node, kept: oneOf([0, 1, 2]) });
    }
    this.#replicate([behind], oneOf([0, 0, 0, 1]), unanswered !== "before");
  }

  /** Several nodes campaign in one term and ask the same voters in turn, beginning with one whose log is behind. */
  #electAmongRivals(): void {
    const peers = this.#peersOf(this.#leader);
    const nodes = peers.slice(0, RIVALS);
    const [behind, winner, last] = nodes;
    const voters = [...peers.slice(RIVALS), this.#leader].slice(0, this.#quorum);
    this.#replicate(peers.filter((peer) => peer !== behind), Number(this.#uses.commands), true);
    const campaign = (node: number): Move => ({ type: "campaign", node, peers: voters, isAnswered: true });
    this.moves.push({ type: "timeout", nodes }, campaign(behind));
    if (this.#uses.restarts) this.moves.push(...voters.map((node): Move => ({ type: "restart", node })));
    // A caller that has stopped waiting for its votes needs a second campaign.
    this.moves.push(campaign(winner), campaign(last), { type: "elect", node: winner, peers: voters });
    this.#leaders.push(winner);
    this.#campaigns += 2;
  }

  /** Adds the election of `node`, and the campaigns that fail around it. */
  #elect(node: number): void {
    const supporters = this.#supportersOf(node);
    const losses = this.#withProbability(this.#contestRate) ? this.#random.oneOf([1, 2, 2]) : 0;
    for (let i = 0; i < losses; i++) this.#loseCampaign(node);
    if (losses === 0) this.#campaigns++;
    const hasRival = losses < 2 && this.#withProbability(this.#contestRate);
    const peers = hasRival ? supporters.slice(0, this.#quorum) : supporters;
    this.#maybeRestart(peers);
    this.moves.push({ type: "elect", node, peers });
    this.#leaders.push(node);
    const rival = this.#peersOf(node).find((other) => !peers.includes(other) && other !== this.#leaders.at(-2));
    if (hasRival && rival !== undefined) this.#campaignLate(rival, peers);
  }

  /** Either too few voters answer, or their answers are held back. */
  #loseCampaign(node: number): void {
    const isAnswered = this.#quorum > 1 && this.#withProbability(0.6);
    this.#campaign(node, this.#peersOf(node).slice(0, isAnswered ? this.#quorum - 1 : this.#quorum), isAnswered);
  }

  /** A node that has missed the election campaigns in the same term. */
  #campaignLate(rival: number, voters: readonly number[]): void {
    this.moves.push({ type: "replicate", peers: voters, commands: 0, isAnswered: false });
    this.#campaign(rival, this.#peersOf(rival), this.#withProbability(0.5));
    this.moves.push({ type: "replicate", peers: [rival], commands: 0, isAnswered: false });
    this.#deliverLate("vote request");
  }

  #campaign(node: number, peers: readonly number[], isAnswered: boolean): void {
    this.#campaigns++;
    this.moves.push({ type: "campaign", node, peers, isAnswered });
    this.#deliverLate("vote", "vote request");
  }
}
