// A memoized transition table. The reducer is pure, so each pair of interned host and input is computed only once.
//
// Hosts, inputs and transitions are numbered in the order of their discovery. The search runs a great many lookups, so their
// properties are stored in parallel integer lists, which are indexed by those numbers.
import { answersOlderLeader } from "../../../core/term.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { hostKey } from "./host_key.ts";
import { memoizedCanonical } from "./canonical.ts";
import type { Host } from "../../host/pure_host.ts";
import { type Input, inputKey } from "./input.ts";
import { Interner, IntList, PairTable, UNKNOWN } from "./tables.ts";
import type { HostOutcome, HostRules } from "./host_outcome.ts";
import { runInput } from "./run_input.ts";
import { MODE } from "./action.ts";

interface TableOptions {
  /** Whether messages that their receivers would ignore are discarded. */
  readonly discardsStale: boolean;
  /** Called once for each new transition. */
  readonly onTransition?: (outcome: HostOutcome) => void;
  /** Whether links are FIFO. */
  readonly ordered?: boolean;
}

/** Whether a host completes an input, or crashes before its write is durable. */
export type RunMode = typeof MODE["plain" | "interrupted"];

/** All hosts, inputs and transitions encountered so far, each identified by an integer. */
export class Transitions {
  readonly hosts = new Interner<Host>(hostKey);
  readonly inputs = new Interner<Input>(inputKey);
  /** For each transition, the ID of the resulting host. */
  readonly next = new IntList();
  /** For each transition, the offset of its first message in `sent`. The next transition's offset marks the end. */
  readonly sentFrom = new IntList();
  /** The interned outgoing messages, in send order. */
  readonly sent = new IntList();
  /** For each transition, its outcome if it includes an election, commit, read or violation. */
  readonly special: (HostOutcome | null)[] = [];
  /** For each transition, the previous host and the input. An interrupted input `n` is stored as `-1 - n`. */
  readonly from = new IntList();
  readonly by = new IntList();
  /** For each host, the term on its disk. */
  readonly term = new IntList();
  /** For each host, the term of its node. */
  readonly nodeTerm = new IntList();
  /** For each host, 1 if it is a candidate in its current term, otherwise 0. */
  readonly campaigns = new IntList();
  /** For each host, 1 if it is the leader, otherwise 0. */
  readonly leads = new IntList();
  /** For each host, its interned log. */
  readonly log = new IntList();
  /** For each input, the index of the receiving host, or `NOT_A_MESSAGE`. */
  readonly to = new IntList();
  /** For each message, its sender and receiver packed into one integer. */
  readonly link = new IntList();
  /** For each message, its term if a node of a higher term ignores it; otherwise a term that no node exceeds. */
  readonly staleAfterTerm = new IntList();
  /** For each message, 1 if only candidates react to it, otherwise 0. */
  readonly forCandidates = new IntList();
  readonly #logs = new Interner<string>((text) => text);
  readonly #completed = new PairTable();
  readonly #interrupted = new PairTable();
  readonly #discardsStale: boolean;
  readonly #onTransition: (outcome: HostOutcome) => void;
  readonly #ordered: boolean;

  constructor(readonly rules: HostRules, { discardsStale, onTransition = () => {}, ordered = false }: TableOptions) {
    this.#discardsStale = discardsStale;
    this.#onTransition = onTransition;
    this.#ordered = ordered;
    this.sentFrom.push(0);
  }

  get size(): number {
    return this.next.length;
  }

  hostNumber(host: Host): number {
    const number = this.hosts.intern(host);
    const isNew = number === this.term.length;
    if (isNew) this.#addHost(host);
    return number;
  }

  inputNumber(input: Input): number {
    const number = this.inputs.intern(input);
    const isNew = number === this.to.length;
    if (!isNew) return number;
    if (input.type === "deliver") this.#addMessage(input.message);
    else this.#addLocalInput();
    return number;
  }

  #addHost({ node, disk: { hardState } }: Host): void {
    const term = hardState?.term ?? 0;
    this.term.push(term);
    this.nodeTerm.push(node.term);
    this.campaigns.push(Number(node.role === "candidate" && node.term === term));
    this.leads.push(Number(node.role === "leader"));
    this.log.push(this.#logs.intern(memoizedCanonical(node.log)));
  }

  #addMessage(message: PeerMessage): void {
    this.to.push(message.to - 1);
    this.link.push(message.from * ID_LIMIT + message.to);
    this.staleAfterTerm.push(this.#staleAfterTerm(message));
    this.forCandidates.push(Number(this.#discardsStale && message.type === "RequestVoteResponse"));
  }

  #addLocalInput(): void {
    this.to.push(NOT_A_MESSAGE);
    this.link.push(NOT_A_MESSAGE);
    this.staleAfterTerm.push(NEVER_STALE);
    this.forCandidates.push(0);
  }

  /** The input of a transition, and whether the host crashed before its write was durable. */
  inputOf(transition: number): { readonly input: Input; readonly interrupted: boolean } {
    const encoded = this.by.items[transition];
    const interrupted = encoded < 0;
    return { input: this.inputs.at(interrupted ? -1 - encoded : encoded), interrupted };
  }

  /** The ID of the transition for this host and input, computed on first use. */
  of(host: number, input: number, mode: RunMode): number {
    const interrupted = mode === MODE.interrupted;
    const table = interrupted ? this.#interrupted : this.#completed;
    const known = table.get(host, input);
    if (known !== UNKNOWN) return known;
    const outcome = runInput(this.hosts.at(host), this.inputs.at(input), this.rules, { interrupted });
    const number = this.next.length;
    table.set(host, input, number);
    this.from.push(host);
    this.by.push(interrupted ? -1 - input : input);
    this.next.push(this.hostNumber(outcome.host));
    for (const message of outcome.sent) this.sent.push(this.inputNumber({ type: "deliver", message }));
    this.sentFrom.push(this.sent.length);
    this.special.push(affectsHistory(outcome) ? outcome : null);
    this.#onTransition(outcome);
    return number;
  }

  /** Whether `message` sorts after `other`: by interned ID, or with FIFO links by link only. */
  sortsAfter(message: number, other: number): boolean {
    const { items } = this.link;
    return this.#ordered ? items[message] > items[other] : message > other;
  }

  /** Whether a transition changes nothing at all. */
  isIdle(transition: number): boolean {
    return this.next.items[transition] === this.from.items[transition] && this.special[transition] === null &&
      this.sentFrom.items[transition] === this.sentFrom.items[transition + 1];
  }

  /** Whether a transition sends a message or changes the history variables. */
  hasVisibleEffect(transition: number): boolean {
    return this.special[transition] !== null ||
      this.sentFrom.items[transition] < this.sentFrom.items[transition + 1];
  }

  /**
   * Whether the host and all its successors ignore a message: it predates the durable term or answers a finished
   * campaign. `soundness.ts` verifies this after the search.
   */
  isStale(message: number, host: number): boolean {
    const term = this.term.items[host];
    const until = this.staleAfterTerm.items[message];
    if (until < term) return true;
    return until === term && this.forCandidates.items[message] === 1 && this.campaigns.items[host] === 0;
  }

  #staleAfterTerm(message: PeerMessage): number {
    const options = this.rules.settings[message.to - 1] ?? this.rules.settings[0];
    if (!this.#discardsStale || message.term === 0 || message.type === "RequestPreVote") return NEVER_STALE;
    // The receiver answers a stale leader with the new term.
    const isFromLeader = message.type === "Append" || message.type === "Heartbeat";
    return isFromLeader && answersOlderLeader(options) ? NEVER_STALE : message.term;
  }
}

/** The largest value that an integer list can hold. No term exceeds it. */
const NEVER_STALE = 0x7fffffff;
const NOT_A_MESSAGE = -1;
/** Node ids are below this. */
const ID_LIMIT = 16;

function affectsHistory({ elected, committed, reads, violation }: HostOutcome): boolean {
  return elected > 0 || committed.length > 0 || reads.length > 0 || violation !== null;
}
