// Chooses the node to which a client sends its next request. It knows the configured nodes and those that nodes have
// announced, follows hints to the leader, and remembers failures and the features that each node accepts.
import type { Clock } from "../../base/clock/clock.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { Random } from "../../base/random/random.ts";
import { isExposed } from "../http/direct_fetch.ts";
import type { Feature } from "./routing_hints.ts";

/** Hints to a leader are ignored for this long after it failed. It may be reachable only by its peers, which forward. */
const AVOID_FAILED_LEADER_MS = 30_000;

/** A node that has not answered counts as failed only after this long, however soon its callers give up. */
const MIN_SILENCE_MS = 250;

/** After a refusal, a node gets only plain requests for this long. A proxy may refuse what the node announces. */
const AVOID_FEATURES_MS = 60_000;

const MAX_DISCOVERED_URLS = 64;

const EXPOSED_ADVICE = "Use https, or set `insecure` in `connect` if you trust the network.";
const IGNORES_EXPOSED = "The client will not fail over to an announced node, because its token would cross the " +
  `network in clear text. ${EXPOSED_ADVICE}`;

interface UrlRules {
  /** Whether requests have a token that must not cross the network in clear text. */
  readonly protectsToken: boolean;
  readonly logger: Logger;
}

/** The configured URLs, followed by the members that a node last reported. Shared by a client's requests and watches. */
export class NodeUrls {
  readonly configured: readonly string[];
  readonly #rules: UrlRules;
  #all: readonly string[];
  #lastHint = "";
  #hasReportedExposed = false;

  /** Throws if the list is empty, or if a URL is invalid or would expose the token. */
  constructor(configured: readonly string[], rules: UrlRules) {
    if (configured.length === 0) {
      throw new BadInput("Cannot connect: `nodes` must be an array of at least one URL.");
    }
    this.configured = configured.map(normalizeUrl);
    this.#rules = rules;
    this.#all = this.configured;
    const exposed = this.configured.find((url) => this.exposesToken(url));
    if (exposed !== undefined) {
      throw new BadInput(`Cannot connect: the token would be sent to ${exposed} in clear text. ${EXPOSED_ADVICE}`);
    }
  }

  get all(): readonly string[] {
    return this.#all;
  }

  /** Replaces the discovered URLs with the comma-separated `members` that the node at `source` reported. */
  learn(source: string, members: string): void {
    if (members === "" || members === this.#lastHint) return;
    this.#lastHint = members;
    const discovered = members.split(",", MAX_DISCOVERED_URLS).map((host) => withHost(source, host));
    this.#all = [...new Set([...this.configured, ...discovered.filter((url) => !this.exposesToken(url))])];
    const exposed = discovered.find((url) => this.exposesToken(url));
    if (exposed === undefined || this.#hasReportedExposed) return;
    this.#hasReportedExposed = true;
    this.#rules.logger.log("error", IGNORES_EXPOSED, { url: exposed });
  }

  /** A node that is reached over loopback may announce the addresses of other computers. */
  exposesToken(url: string): boolean {
    return this.#rules.protectsToken && isExposed(url);
  }
}

/** Sticks to one node, moves to the leader on a hint, and rotates through the others on failure. */
export class NodeSelector {
  readonly #urls: NodeUrls;
  readonly #clock: Pick<Clock, "now">;
  readonly #failedAt = new Map<string, number>();
  /** By URL, the start of the first attempt that was abandoned since the node's last response. */
  readonly #silentSince = new Map<string, number>();
  /** By URL, the features that the node's last response announced, and when it last refused one. */
  readonly #features = new Map<string, { readonly announced: string; readonly refusedAt: number }>();
  #position: number;
  #current: string;

  /** Starts at a random configured node, to spread clients out. */
  constructor(urls: NodeUrls, clock: Pick<Clock, "now">, random: Pick<Random, "next">) {
    this.#urls = urls;
    this.#clock = clock;
    this.#position = Math.floor(random.next() * urls.configured.length);
    this.#current = urls.configured[this.#position];
  }

  get current(): string {
    return this.#current;
  }

  /** Whether a request to the current node may use the feature. */
  accepts(feature: Feature): boolean {
    const { announced = "", refusedAt = -Infinity } = this.#features.get(this.#current) ?? {};
    return announced.includes(feature) && this.#clock.now() - refusedAt > AVOID_FEATURES_MS;
  }

  /** Whether the current node has announced its features, and this is not among them. */
  lacks(feature: Feature): boolean {
    const announced = this.#features.get(this.#current)?.announced ?? "";
    return announced !== "" && !announced.includes(feature);
  }

  markRefused(url: string): void {
    this.#features.set(url, { announced: "", refusedAt: this.#clock.now() });
  }

  /** Records a response from `source`, and switches to the `leader` that it reported, unless that failed recently. */
  follow(source: string, leader: string, announced: string): void {
    if (this.#features.size > MAX_DISCOVERED_URLS + this.#urls.all.length) this.#features.clear(); // drops former members
    this.#features.set(source, { announced, refusedAt: this.#features.get(source)?.refusedAt ?? -Infinity });
    this.#silentSince.delete(source);
    if (leader === "") return;
    const url = withHost(source, leader);
    if (this.#urls.exposesToken(url)) return;
    if (this.#clock.now() - (this.#failedAt.get(url) ?? -Infinity) > AVOID_FAILED_LEADER_MS) this.#current = url;
  }

  /**
   * Records an attempt that the client gave up on. One caller's abort or short timeout says little about the node, and
   * must not send all other callers to a node that may be frozen.
   */
  markAbandoned(url: string, startedAt: number): void {
    const since = Math.min(startedAt, this.#silentSince.get(url) ?? Infinity);
    if (this.#clock.now() - since >= MIN_SILENCE_MS) this.markFailed(url);
    else this.#silentSince.set(url, since);
  }

  markFailed(url: string): void {
    this.#silentSince.delete(url);
    const { all } = this.#urls;
    if (this.#failedAt.size > all.length * 2) this.#failedAt.clear(); // drops former members
    this.#failedAt.set(url, this.#clock.now());
    if (url !== this.#current) return; // a concurrent request has already moved on
    this.#position = (this.#position + 1) % all.length;
    if (all[this.#position] === url) this.#position = (this.#position + 1) % all.length;
    this.#current = all[this.#position];
  }
}

/** Keeps the scheme and path, so that a hint cannot downgrade HTTPS. */
function withHost(source: string, host: string): string {
  const url = new URL(source);
  url.host = host;
  return normalizeUrl(url.href);
}

function normalizeUrl(node: string): string {
  if (!/^https?:\/\/[^?#]+$/.test(node) || !URL.canParse(node)) {
    throw new BadInput(`Cannot connect: each node must be a URL such as http://127.0.0.1:8001, got "${node}".`);
  }
  return node.replace(/\/+$/, "");
}
