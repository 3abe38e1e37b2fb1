// Tracks the faults on the links between nodes. Faults may overlap, so each link's state is recomputed from all active
// faults whenever one begins or ends.
import type { NodeId } from "../../../core/entry.ts";

/** The state of one direction of a link. */
export interface Link {
  /** Whether all messages are dropped. */
  readonly isCut: boolean;
  /** Extra latency in milliseconds. */
  readonly delayMs: number;
}

/** A link without faults. */
export const HEALTHY_LINK: Link = { isCut: false, delayMs: 0 };

/** Returns a fault's effect on one link, or an empty object if the link is unaffected. */
export type LinkFault = (from: NodeId, to: NodeId) => Partial<Link>;

/** Directed links. Where faults conflict, the newest wins. */
export class Links {
  readonly #ids: () => Iterable<NodeId>;
  readonly #changed: (from: NodeId, to: NodeId, before: Link) => void;
  readonly #faults = new Set<LinkFault>();
  readonly #links = new Map<string, Link>();

  /** Starts without faults. `changed` is called after a link changes. */
  constructor(ids: () => Iterable<NodeId>, changed: (from: NodeId, to: NodeId, before: Link) => void = () => {}) {
    this.#ids = ids;
    this.#changed = changed;
  }

  get(from: NodeId, to: NodeId): Link {
    return this.#links.get(`${from} ${to}`) ?? HEALTHY_LINK;
  }

  /** Overrides the given fields of one link. */
  set(from: NodeId, to: NodeId, change: Partial<Link>): void {
    this.begin((a, b) => a === from && b === to ? change : {});
  }

  /** Starts a fault and returns a function that ends it. */
  begin(fault: LinkFault): () => void {
    this.#faults.add(fault);
    this.refresh();
    return () => {
      if (this.#faults.delete(fault)) this.refresh();
    };
  }

  /** Ends all faults. */
  heal(): void {
    this.#faults.clear();
    this.refresh();
  }

  /** Recomputes all links. Call after adding a node. */
  refresh(): void {
    const ids = [...this.#ids()];
    for (const from of ids) for (const to of ids) if (from !== to) this.#refresh(from, to);
  }

  #refresh(from: NodeId, to: NodeId): void {
    const before = this.get(from, to);
    const link = [...this.#faults].reduce((state, fault): Link => ({ ...state, ...fault(from, to) }), HEALTHY_LINK);
    this.#links.set(`${from} ${to}`, link);
    if (link.isCut !== before.isCut || link.delayMs !== before.delayMs) this.#changed(from, to, before);
  }
}
