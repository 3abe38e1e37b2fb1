// Starts hosts for the model checker.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { violated } from "../../replay/checks/check.ts";
import { type DurableState, EMPTY_DISK, type Host, type Machine, startHost } from "../../runtime/host/host.ts";
import { initialConfiguration } from "./host_key.ts";
import { DISK_INVARIANTS } from "../../replay/checks/invariants/disks.ts";
import type { HostRules } from "./host_outcome.ts";

/** The initial state of host `id`. */
export function initialHost(id: NodeId, rules: HostRules): Host {
  const machine: Machine = { index: 0, term: 0, configuration: initialConfiguration(rules.nodes) };
  return startFromDisk(id, EMPTY_DISK, machine, rules)[0];
}

/** Starts host `id` from its durable state and returns it with the initial outbox. */
export function startFromDisk(
  id: NodeId,
  disk: DurableState,
  machine: Machine,
  rules: HostRules,
): readonly [Host, Outbox] {
  const begun = startHost({ id, options: rules.settings[id - 1] }, disk, machine, rules.start);
  if (E.isLeft(begun)) violated(DISK_INVARIANTS.start, `node ${id}: ${JSON.stringify(begun.left)}`);
  return begun.right;
}
