// Finds the processes that would found a cluster together with this one, from the results of a round of probes. With a
// list of addresses, they are the listed processes. With a shared name, they are all processes under that name. Any
// doubt, such as a silent address, is a reason not to found a cluster yet.
//
// docs/maintainers/forming.md defines the terms.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import { E, O } from "../fp_ts.ts";
import { type Address, isSame, isStatic } from "./addresses.ts";
import { type Answered, answered, type ProbeResult } from "./probe.ts";
import type { WhyNotFounded } from "./reasons.ts";
import type { Searching } from "./state.ts";
import type { Config } from "./config.ts";

/** Two groups of three cannot miss each other among five nodes, whatever the name servers tell each node. */
const DEFAULT_SHARED_EXPECT = 3;

/** The founders' answers by their addresses. */
export type Candidates = ReadonlyMap<Address, Answered>;

/** The cluster size that a process is configured for. */
export function expectOf({ claim, expect, seeds }: Config, sharedName: Option<Address>): number {
  if (O.isSome(claim)) return claim.value.founders.size;
  return O.toUndefined(expect) ?? (O.isSome(sharedName) ? DEFAULT_SHARED_EXPECT : seeds.length);
}

/** The founders that the list describes. Each of their addresses must lead to exactly one empty process. */
export function listedCandidates(
  { answer: { founders }, list }: Searching,
  results: readonly ProbeResult[],
): Either<WhyNotFounded, Candidates> {
  const nodes = new Map<Address, Answered>();
  for (const address of founders.values()) {
    const [first, ...others] = answered(results).filter(({ name }) => name === address);
    if (first === undefined) return E.left({ type: "FounderSilent", address, founderCount: founders.size });
    const { address: advertised, founders: theirs, incarnation } = first.answer;
    if (others.some(({ answer }) => answer.incarnation !== incarnation)) {
      return E.left({ type: "AddressIsShared", address });
    }
    if (advertised && isOtherNode(advertised, address, list)) {
      return E.left({ type: "AddressLeadsElsewhere", address, advertised });
    }
    if (!isSame(theirs, founders)) return E.left({ type: "DifferentList", address });
    nodes.set(address, first);
  }
  return E.right(nodes);
}

/**
 * Whether the process that answers at the DNS name `listed` is another one than that name means. It is if it advertises
 * another listed address, or a name that differs only in its number, such as `raft-2` for `raft-1`.
 */
function isOtherNode(advertised: Address, listed: Address, list: readonly Address[]): boolean {
  if (advertised === listed || isStatic(listed)) return false;
  const hostOf = (address: Address): string => address.replace(/:\d+$/, "");
  const patternOf = (address: Address): string => hostOf(address).replace(/\d/g, "");
  const hasOtherOrdinal = hostOf(advertised) !== hostOf(listed) && patternOf(advertised) === patternOf(listed);
  return list.includes(advertised) || hasOtherOrdinal;
}

/** Every node that the shared name leads to, by its own address. A silent one could be a member with data. */
export function sharedCandidates(
  state: Searching,
  results: readonly ProbeResult[],
  shared: Address,
): Either<WhyNotFounded, Candidates> {
  const { config, proposed, sharedName } = state;
  const found = results.filter(({ name }) => name === shared);
  const silent = firstSilent(found);
  if (silent !== undefined) return E.left({ type: "SilentUnderName", address: silent.address, name: shared });

  const distinct = new Map(answered(found).map((one) => [one.answer.incarnation, one]));
  const gone = [...proposed].find(([incarnation]) => !distinct.has(incarnation))?.[1];
  if (gone !== undefined) return E.left({ type: "ProposedFounderSilent", address: gone });
  const expect = expectOf(config, sharedName);
  if (distinct.size < expect) {
    const isDefault = O.isNone(config.expect);
    return E.left({ type: "TooFewNodes", name: shared, count: distinct.size, expect, isDefault });
  }
  return byOwnAddress([...distinct.values()], shared);
}

/** Each process must be configured with the same name, know its own address, and have found this process. */
function byOwnAddress(processes: readonly Answered[], shared: Address): Either<WhyNotFounded, Candidates> {
  const nodes = new Map<Address, Answered>();
  for (const one of processes) {
    const { address, hasFoundProber, names } = one.answer;
    if (names?.[0] !== shared) return E.left({ type: "DifferentName", address: one.address });
    if (!address || !hasFoundProber) return E.left({ type: "NotFoundByFounder", address: one.address, name: shared });
    if (nodes.has(address)) return E.left({ type: "AdvertisedTwice", address });
    nodes.set(address, one);
  }
  return E.right(nodes);
}

/** A process that listens on one IP version only is silent at its address of the other version, which does not count. */
function firstSilent(results: readonly ProbeResult[]): ProbeResult | undefined {
  const isIpv6 = ({ address }: ProbeResult): boolean => address.startsWith("[");
  const answeringVersions = new Set(answered(results).map(isIpv6));
  const silent = results.filter(({ answer }) => !answer);
  return answeringVersions.size === 0 ? silent.at(0) : silent.find((one) => answeringVersions.has(isIpv6(one)));
}
