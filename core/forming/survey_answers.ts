// What a running node learns from the answers to its periodic probes: which processes could join, where the members
// are, and whether its own address has changed.
//
// docs/maintainers/forming.md defines the terms.
import { O } from "../fp_ts.ts";
import type { Action, FormingStep } from "./action.ts";
import { type Address, isStatic } from "./addresses.ts";
import type { View } from "./node_view.ts";
import { type Answered, joinerOf } from "./probe.ts";
import { isNameShared } from "./listed_cluster.ts";
import type { Running } from "./state.ts";
import { idOf, memberOf, ownAddress, sharedName } from "./view.ts";

/** Learns from the answers under `name` who could join, and where the members are. */
export function onSurveyed(before: Running, view: View, name: Address, answers: readonly Answered[]): FormingStep {
  const actions = answers.flatMap((one) => locate(view, one));
  if (!before.config.seeds.includes(name)) return [before, actions];

  const joiners = new Map(before.joiners).set(name, answers.flatMap(({ answer }) => joinerOf(answer) ?? []));
  const found = answers.flatMap(({ answer }) => memberOf(view, idOf(view, answer.incarnation)) ?? []);
  const ids = found.filter(({ address }) => address !== name).map(({ id }) => id);
  const membersBySeed = new Map(before.membersBySeed).set(name, ids);
  if (ids.length === 0) membersBySeed.delete(name);
  const state = { ...before, joiners, membersBySeed };

  const address = newAddress(before, view, name, answers);
  if (address === undefined) return [state, actions];
  return [{ ...state, ownNewAddress: O.some(address) }, [{ type: "Announce", id: view.id, address }, ...actions]];
}

/** This node's new address, if the `answers` under the seed `name` show that it needs one. */
function newAddress(state: Running, view: View, name: Address, answers: readonly Answered[]): Address | undefined {
  const own = answers.filter(({ answer }) => answer.incarnation === view.incarnation);
  const current = O.toUndefined(ownAddress(state, view));
  if (name !== sharedName(state, view)) {
    // The log has no address for a removed member, which needs one to join again.
    return current === undefined && state.stage.type === "Rejoining" ? own.at(0)?.name : undefined;
  }
  const configured = O.toNullable(state.config.address);
  const found = own.at(0)?.address;
  if (current === name) {
    // A sole founder advertises the shared name until other processes appear under it.
    const others = answers.filter((one) => !own.includes(one));
    return isNameShared(name, others, configured) ? found : undefined;
  }
  if (configured !== null) return undefined;
  // A member that advertises its IP address gets a new one when its container restarts.
  const hasMoved = current === undefined || (isStatic(current) && !own.some(({ address }) => address === current));
  return hasMoved ? found : undefined;
}

/** What an answer reveals about a member that is not connected: it has moved, or an empty process is at its address. */
function locate(view: View, { answer, name }: Answered): readonly Action[] {
  const answeringId = idOf(view, answer.incarnation);
  if (answer.hasId) {
    const member = memberOf(view, answeringId);
    if (member === undefined || member.isConnected || !answer.address) return [];
    return [{ type: "Announce", id: member.id, address: answer.address }];
  }
  const expected = view.members.find(({ address }) => address === name);
  if (expected === undefined || expected.isConnected) return [];
  // A member that starts for the first time is empty too, and so is one that has just been given its id.
  const hadOtherDirectory = view.incarnations.has(expected.id) && answeringId !== expected.id;
  return hadOtherDirectory ? [{ type: "ReportEmpty", id: expected.id }] : [];
}
