// Which tiers this run includes, and in which tier each file is. `tiers.ts` explains the tiers. Unlike that file, this one
// has no side effects, so scripts can import it.
import { SLOW_FILES } from "./slow_files.ts";

export const TIERS = ["quick", "landing", "release"] as const;

export type Tier = typeof TIERS[number];

const hasEnv = Deno.permissions.querySync({ name: "env" }).state === "granted";
const depth = hasEnv ? Deno.env.get("RAFTFOLD_LONG") : undefined;
const named = hasEnv ? Deno.env.get("RAFTFOLD_TIERS") : undefined;

/** Whether randomized and exhaustive tests run all their iterations. */
export const isFullRun: boolean = depth === "1";

const lastTier: Tier = named
  ? latestOf(named.split(",").map(parseTier))
  : isFullRun || depth === "few"
  ? "release"
  : "quick";

/** A run includes every tier up to its last one. */
export function isSelected(tier: Tier): boolean {
  return latestOf([tier, lastTier]) === lastTier;
}

/** Whether this run includes more than the quick tier. Only then may a test file look for installed programs. */
export const runsLongTests: boolean = isSelected("landing");

/** Whether this run includes the release tier. */
export const runsReleaseTests: boolean = isSelected("release");

/** The variables that stop a child process from inheriting the selection. */
export const WITHOUT_SELECTION: Readonly<Record<string, string>> = named ? { RAFTFOLD_TIERS: "" } : {};

/** The tier of each test or step that this isolate has left out. */
export const omittedTests: Tier[] = [];

/** The tier in a file's name. */
export function tierInName(path: string): Tier | undefined {
  return TIERS.find((tier) => path.endsWith(`_${tier}_test.ts`));
}

/** The earliest tier that loads a file, by its path or URL. */
export function tierOfFile(path: string): Tier {
  return tierInName(path) ?? (SLOW_FILES.some((slow) => path.endsWith(`tests/${slow}`)) ? "landing" : "quick");
}

function latestOf(tiers: readonly Tier[]): Tier {
  return TIERS.findLast((tier) => tiers.includes(tier)) ?? "quick";
}

function parseTier(name: string): Tier {
  const tier = TIERS.find((tier) => tier === name);
  if (tier === undefined) throw new Error(`RAFTFOLD_TIERS must list some of ${TIERS.join(", ")}, got "${name}".`);
  return tier;
}
