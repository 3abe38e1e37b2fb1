// Chooses the address that a searching process advertises to the others. Unless the program has configured one, the
// process learns it by recognizing its own answer among the answers to its probes.
//
// docs/maintainers/forming.md defines the terms.
import { O } from "../fp_ts.ts";
import { type Address, isStatic } from "./addresses.ts";
import { expectOf } from "./candidates.ts";
import type { Answered } from "./probe.ts";
import { isNameShared } from "./listed_cluster.ts";
import type { Searching } from "./state.ts";

/** The address that this process advertises, or null if it does not know one yet. */
export function advertisedAddress(state: Searching, answers: readonly Answered[]): Address | null {
  const own = answers.filter(({ answer }) => answer.incarnation === state.answer.incarnation);
  const others = answers.filter((one) => !own.includes(one));
  const { sharedName } = state;
  return O.isSome(sharedName) ? addressUnderName(state, sharedName.value, own, others) : addressInList(state, own);
}

/** A configured DNS name is preferred to the listed names that lead to this process, because those may be stale. */
function addressInList({ config, list }: Searching, own: readonly Answered[]): Address | null {
  const configured = O.toNullable(config.address);
  if (configured !== null && (!isStatic(configured) || list.includes(configured))) return configured;
  const leadingHere = list.filter((seed) => own.some(({ name }) => name === seed));
  if (leadingHere.length > 1) return null;
  return leadingHere.at(0) ?? configured;
}

/** `own` are the answers that this process has given to its own probes. */
function addressUnderName(
  { config, sharedName }: Searching,
  shared: Address,
  own: readonly Answered[],
  others: readonly Answered[],
): Address | null {
  const configured = O.toNullable(config.address);
  const underName = own.find(({ name }) => name === shared);
  if (configured !== null && configured !== shared) {
    // A configured IP address is dropped only if the name leads to this process, and that address does not.
    const isUnreachable = isStatic(configured) && !own.some(({ name }) => name === configured);
    if (!isUnreachable || underName === undefined) return configured;
  }
  if (underName === undefined) return null;
  // A sole founder advertises the name, which outlasts its IP address. An ephemeral one is soon replaced under that name.
  const isAlone = !isNameShared(shared, others.filter(({ name }) => name === shared), configured);
  const isPermanentSoleFounder = expectOf(config, sharedName) === 1 && !config.isEphemeral;
  return isAlone && isPermanentSoleFounder ? shared : underName.address;
}
