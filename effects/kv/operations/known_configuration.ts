// Finds the latest configuration that a stopped node has stored outside its log.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../core/configuration.ts";
import type { Durability } from "../../runtime/node/state_machine.ts";
import { SystemState } from "../../runtime/node/system_state.ts";
import type { Found } from "../../runtime/storage/storage.ts";
import type { KnownConfiguration } from "./recover.ts";

/**
 * Returns the newest of the initial members, the snapshot's configuration and a durable state machine's. Later changes
 * are in the log.
 */
export function knownConfiguration(
  { identity, snapshot }: Found,
  durable: Option<Pick<Durability, "index" | "records">>,
): KnownConfiguration {
  const first = O.isSome(identity) ? [...identity.value.members.keys()] : [];
  let known: KnownConfiguration = { index: 0, configuration: { ...NO_MEMBERS, voters: first } };
  if (O.isSome(snapshot)) known = snapshot.value;
  if (O.isNone(durable) || durable.value.index <= known.index) return known;
  const { index, records } = durable.value;
  if (!records.some(({ key, value }) => key === "members" && value !== null)) return known;
  const system = new SystemState();
  system.restore(records);
  return { index, configuration: system.configuration };
}
