// The causes of a call of `step` with an invalid argument. The remedy depends on where the value came from.
import type { Cause } from "../../../checks/mod.ts";
import { PEER_FIELDS } from "../../../wire/message_table.ts";
import { EFFECT_TYPES } from "../../native/describe_malformed.ts";
import type { Mistake } from "./mistake_facts.ts";
import { proven } from "./objection_causes.ts";

export const MALFORMED_CAUSES: readonly Cause<Mistake<"malformed-input">>[] = [
  proven(
    "copiedState",
    ({ argument, expected }) => argument === "state" && (expected === "log" || expected === "state"),
  ),
  proven("diskFormat", ({ argument }) => argument === "state"),
  proven("receiver", ({ expected }) => expected === "receiver"),
  proven("effectAsMessage", ({ field, type }) => field === "type" && Object.hasOwn(EFFECT_TYPES, type)),
  proven("wireFormat", ({ type }) => Object.hasOwn(PEER_FIELDS, type)),
  proven("tickFields", ({ type }) => type === "Tick"),
  proven("proposeFields", ({ type }) => type === "Propose"),
  proven("appliedFields", ({ type }) => type === "Applied"),
  proven("writeOrder", ({ type }) => type === "Persisted"),
  proven("messageFields"),
];
