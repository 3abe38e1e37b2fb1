// What the rules of a running node share: questions about the node, and the way in which rules are combined. A rule
// takes the state, and returns the next state with some actions.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O, pipe } from "../fp_ts.ts";
import type { Action, FormingStep } from "./action.ts";
import { type Address, sharedNameOf } from "./addresses.ts";
import type { MemberView, Removed, View } from "./node_view.ts";
import type { Running } from "./state.ts";

/** Applies the rules in order, until one of them stops the node. */
export function inOrder(state: Running, rules: readonly ((state: Running) => FormingStep)[]): FormingStep {
  let current = state;
  const actions: Action[] = [];
  for (const rule of rules) {
    const [next, added] = rule(current);
    actions.push(...added);
    if (next.phase !== "Running") return [next, actions];
    current = next;
  }
  return [current, actions];
}

/** Whether this node is the leader. */
export function leads({ id, leader }: View): boolean {
  return O.exists((one) => one === id)(leader);
}

export function memberOf({ members }: View, id: NodeId | undefined): MemberView | undefined {
  return members.find((member) => member.id === id);
}

/** The id under which this node knows a data directory. */
export function idOf({ incarnations }: View, incarnation: string | undefined): NodeId | undefined {
  return [...incarnations].find(([, known]) => known === incarnation)?.[0];
}

export function votersOf({ members }: View): readonly MemberView[] {
  return members.filter(({ isVoter }) => isVoter);
}

export function isSoleVoter(view: View): boolean {
  return votersOf(view).every(({ id }) => id === view.id);
}

/** Whether a member has been heard recently. A connected one gets more time, because it may only be blocked. */
export function isLive({ config: { electionMs, waits } }: Running, { isConnected, silentMs }: MemberView): boolean {
  return silentMs < (isConnected ? electionMs : waits.shortTimeoutMs);
}

/** Whether `id`, which is not a member now, has been one before. */
export function wasMember({ ids, upTo }: Removed, id: NodeId): boolean {
  return ids.has(id) || id <= upTo;
}

/** Whether a data directory has used `id`, as far as this node knows. */
export function isUsed(view: View, id: NodeId): boolean {
  return view.incarnations.has(id) || (memberOf(view, id) === undefined && wasMember(view.removed, id));
}

/** The node's only seed, if that is a DNS name that stands for all processes. */
export function sharedName({ config }: Running, { canResolve }: View): Address | undefined {
  return O.toUndefined(sharedNameOf(config.seeds, canResolve));
}

/** The address that this node advertises. The one in the log comes last, because it changes while the log is replayed. */
export function ownAddress({ config, ownNewAddress }: Running, view: View): Option<Address> {
  return pipe(
    ownNewAddress,
    O.alt(() => config.address),
    O.alt(() => O.fromNullable(memberOf(view, view.id)?.address)),
  );
}

/** Makes the node probe `address` periodically for at least `ms`, although it may not be in the list. */
export function withExtraAddress(state: Running, address: Address, ms: number): Running {
  return {
    ...state,
    extraAddresses: new Map(state.extraAddresses).set(address, Math.max(ms, state.extraAddresses.get(address) ?? 0)),
  };
}
