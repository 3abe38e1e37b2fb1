// The replicated settings that limit a request. Every request runs on every replica, so the limits follow the smallest
// memory budget among the members.
//
// The settings are part of the state, and the entry that first stores them switches a cluster to counting memory.
// Earlier entries therefore replay with the fixed limits under which they first ran.
import { NO_BYTES } from "../../../core/entry.ts";
import { asLatin1, fromLatin1 } from "../engine/words.ts";
import type { Pages } from "./pages.ts";
import { leaf, type Page } from "./page.ts";
import type { ClusterLimits } from "./query.ts";

/** The stored form. A missing or zero setting selects its default. */
export interface LimitSettings {
  readonly budgets: ClusterLimits["budgets"];
  /** The cluster version whose defaults apply. Absent before version 5. */
  readonly version?: number;
  readonly "request-max-memory"?: number;
  readonly "script-max-instructions"?: number;
}

const MIB = 2 ** 20;
export const DEFAULT_INSTRUCTIONS = 10_000_000;
/** V8 limits its heap to a few GiB, whatever the budget. */
const MAX_DEFAULT_MEMORY = 1_024 * MIB;
const RUNTIME_BYTES = 160 * MIB;
/**
 * How many thirds of the budget a request may use, after the runtime's own memory is subtracted. A read may use all of
 * it, because it holds its memory only briefly, runs on one node, and is not repeated after a restart.
 */
const THIRDS = { writeBeforeVersion5: 1, write: 2, read: 3 };
/** The part of the heap's old generation that the program and full caches take between requests. */
const IDLE_HEAP_BYTES = 64 * MIB;
/** Enough for a write of the largest size. */
const MIN_REQUEST_MEMORY = 32 * MIB;

/** The memory of one word of a request: its views in the server and in each replica, and what a command derives. */
export const WORD_BYTES = 384;

/** The reserved page of the `system` family that holds the settings, as JSON. */
const SETTINGS_PAGE = 9;

export class StoredLimits {
  readonly #pages: Pages;
  #page: Page | undefined;
  #limits: { readonly write: ClusterLimits; readonly read: ClusterLimits } | undefined;

  constructor(pages: Pages) {
    this.#pages = pages;
  }

  /** The limits of a log entry. Undefined until settings have been stored. */
  get current(): ClusterLimits | undefined {
    this.#load();
    return this.#limits?.write;
  }

  /** The limits of a query. */
  get forReads(): ClusterLimits | undefined {
    this.#load();
    return this.#limits?.read;
  }

  /** Recomputes the limits if the page has changed. Pages are immutable, so comparing references is enough. */
  #load(): void {
    const page = this.#pages.get(SETTINGS_PAGE);
    if (page === this.#page) return;
    this.#page = page;
    this.#limits = page.items.length === 0
      ? undefined
      : { write: limitsOf(this.#settings, "write"), read: limitsOf(this.#settings, "read") };
  }

  update(change: Partial<LimitSettings>): void {
    const value = fromLatin1(JSON.stringify({ ...this.#settings, ...change }));
    this.#pages.put(SETTINGS_PAGE, leaf([{ key: NO_BYTES, value }]));
  }

  get #settings(): LimitSettings {
    const page = this.#pages.get(SETTINGS_PAGE);
    return page.isLeaf && page.items.length > 0 ? JSON.parse(asLatin1(page.items[0].value)) : { budgets: {} };
  }
}

/** The default memory limit of a request on a node with this budget. */
export function requestMemoryOf(budget: number, thirds: number = THIRDS.write): number {
  return Math.min(Math.max(Math.floor((budget - RUNTIME_BYTES) * thirds / 3), MIN_REQUEST_MEMORY), MAX_DEFAULT_MEMORY);
}

/**
 * Lowers a budget until its requests fit an old generation of `heapBytes`. A script's strings can take all the memory
 * that a read may use, and a running process cannot enlarge its heap.
 */
export function budgetWithinHeap(budget: number, heapBytes: number): number {
  const room = heapBytes - IDLE_HEAP_BYTES;
  return requestMemoryOf(budget, THIRDS.read) <= room ? budget : Math.min(budget, RUNTIME_BYTES + room);
}

function limitsOf({ budgets, version, ...settings }: LimitSettings, kind: "read" | "write"): ClusterLimits {
  const smallest = Math.min(...Object.values(budgets));
  const memory = settings["request-max-memory"];
  const thirds = kind === "write" && version === undefined ? THIRDS.writeBeforeVersion5 : THIRDS[kind];
  const limits: ClusterLimits = {
    memoryBytes: memory || requestMemoryOf(smallest, thirds),
    isStrict: Boolean(memory) || smallest < Infinity,
    instructions: settings["script-max-instructions"] || DEFAULT_INSTRUCTIONS,
    budgets,
  };
  return version === undefined ? limits : { version, ...limits };
}
