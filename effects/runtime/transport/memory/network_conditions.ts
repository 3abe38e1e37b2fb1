// Latency and fault settings for the links of an in-memory network.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { decodeOrThrow, type OptionTable } from "../../../base/options/decode.ts";
import { NON_NEGATIVE } from "../../../base/options/types.ts";

/** The behavior of one direction of a link. Probabilities range from 0 to 1. */
export interface LinkConditions {
  /** The minimum latency in milliseconds. Default: 0. */
  readonly minDelayMs: number;
  /** The maximum latency in milliseconds. Messages flushed together arrive together and in order. Default: 0. */
  readonly maxDelayMs: number;
  /** The probability that a message, request or response is lost. Default: 0. */
  readonly loss: number;
  /** The probability that a message is delivered twice. Default: 0. */
  readonly duplication: number;
  /** The probability that a message is held back, so that later ones overtake it. Default: 0. */
  readonly reordering: number;
  /** The maximum extra delay of a reordered message, in milliseconds. Default: 10. */
  readonly lateMs: number;
  /** The bandwidth in bytes per millisecond. A message waits until the earlier ones are sent. Default: unlimited. */
  readonly bytesPerMs?: number;
  /** Snapshot throughput in bytes per millisecond. Default: 100,000. */
  readonly snapshotBytesPerMs: number;
  /** The probability, per chunk, that a snapshot transfer breaks. Default: 0. */
  readonly snapshotBreaks: number;
}

/** No latency and no faults. */
export const GOOD_CONDITIONS: LinkConditions = {
  minDelayMs: 0,
  maxDelayMs: 0,
  loss: 0,
  duplication: 0,
  reordering: 0,
  lateMs: 10,
  snapshotBytesPerMs: 100_000,
  snapshotBreaks: 0,
};

const CONDITIONS: OptionTable<LinkConditions> = {
  minDelayMs: NON_NEGATIVE,
  maxDelayMs: NON_NEGATIVE,
  loss: NON_NEGATIVE,
  duplication: NON_NEGATIVE,
  reordering: NON_NEGATIVE,
  lateMs: NON_NEGATIVE,
  bytesPerMs: NON_NEGATIVE,
  snapshotBytesPerMs: NON_NEGATIVE,
  snapshotBreaks: NON_NEGATIVE,
};

/** Counts of injected network faults, excluding cuts and filters. */
export interface NetworkFaults {
  /** Messages dropped. */
  lost: number;
  /** Messages delivered twice. */
  doubled: number;
  /** Messages held back for reordering. */
  overtaken: number;
}

/** Selects links by sender and receiver. */
export interface Where {
  /** The sender. Default: any node. */
  readonly from?: NodeId;
  /** The receiver. Default: any node. */
  readonly to?: NodeId;
}

/** A unit of traffic, as a filter sees it. */
export type Parcel =
  | { readonly type: "Message"; readonly message: PeerMessage }
  | { readonly type: "Request" }
  | { readonly type: "Response" }
  | { readonly type: "SnapshotChunk"; readonly offset: number };

/** Returns true to deliver a parcel and false to drop it. */
export type Filter = (from: NodeId, to: NodeId, parcel: Parcel) => boolean;

interface Rule {
  readonly where: Where;
  readonly conditions: Partial<LinkConditions>;
}

/** The conditions of every link. Later rules override earlier ones, and fully overridden rules are discarded. */
export class Conditions {
  readonly #base: LinkConditions;
  #rules: readonly Rule[] = [];
  readonly #cuts = new Set<string>();
  readonly #known = new Map<string, LinkConditions>();

  constructor(base: Partial<LinkConditions>) {
    this.#base = { ...GOOD_CONDITIONS, ...decodeOrThrow(base, CONDITIONS) };
  }

  /** How many rules there are. */
  get size(): number {
    return this.#rules.length;
  }

  set(given: Partial<LinkConditions>, where: Where): void {
    const conditions = decodeOrThrow(given, CONDITIONS);
    const kept = this.#rules.filter((rule) => !isWithin(rule.where, where) || !isCovered(rule.conditions, conditions));
    this.#rules = [...kept, { where, conditions }];
    this.#known.clear();
  }

  of(from: NodeId, to: NodeId): LinkConditions {
    const path = `${from} ${to}`;
    let conditions = this.#known.get(path);
    if (conditions === undefined) {
      const holding = this.#rules.filter(({ where }) => (where.from ?? from) === from && (where.to ?? to) === to);
      conditions = holding.reduce((sum, rule): LinkConditions => ({ ...sum, ...rule.conditions }), this.#base);
      this.#known.set(path, conditions);
    }
    return conditions;
  }

  cut(from: NodeId, to: NodeId): void {
    this.#cuts.add(`${from} ${to}`);
  }

  heal(from: NodeId, to: NodeId): void {
    this.#cuts.delete(`${from} ${to}`);
  }

  healAll(): void {
    this.#cuts.clear();
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.#cuts.size > 0 && this.#cuts.has(`${from} ${to}`);
  }
}

function isWithin(inner: Where, outer: Where): boolean {
  return (outer.from ?? inner.from) === inner.from && (outer.to ?? inner.to) === inner.to;
}

function isCovered(old: Partial<LinkConditions>, by: Partial<LinkConditions>): boolean {
  return Object.keys(old).every((name) => Object.hasOwn(by, name));
}
