// Short descriptions of log entries.
import * as E from "fp-ts/lib/Either.js";
import { type Change, type ConfChange, leavesJoint } from "../../../core/conf_change.ts";
import { decodeConfChange } from "../../../core/conf_change_bytes.ts";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import { type Bytes, isConfChange, type Proposal } from "../../../core/entry.ts";
import type { OptionTable } from "../../base/options/decode.ts";
import { FUNCTION } from "../../base/options/types.ts";
import { LeftOut } from "../../wire/left_out.ts";
import { many } from "../../describe/describe.ts";
import { describeTextCommand } from "../../describe/quoted.ts";
import { describeKvData } from "./kv_data.ts";
import { listInWords } from "../../base/words.ts";

/** Returns a short description of an entry's data, or null if the data is not recognized. */
export type Describer = (data: Bytes) => string | null;

/** How to describe entries. */
export interface DescribeOptions {
  /** Describes the application's commands. Default: recognizes RaftKV commands and text. */
  readonly describe?: Describer;
}

export const DESCRIBE_OPTIONS: OptionTable<DescribeOptions> = { describe: FUNCTION };

/** Drops the fields of a subtype, which a public function would refuse. */
export function onlyDescriber({ describe }: DescribeOptions): DescribeOptions {
  return describe === undefined ? {} : { describe };
}

/**
 * Describes an entry's command or configuration change. `configuration`, the one before the entry, lets the description
 * distinguish promoting a learner from adding a voter.
 */
export function describeEntry(
  entry: Proposal,
  { describe = describeCommand }: DescribeOptions = {},
  configuration?: ConfigurationIds,
): string {
  const { data, type } = entry;
  if (isConfChange(entry)) {
    const change = decodeConfChange(entry);
    const what = E.isLeft(change) ? "cannot be read" : describeConfChange(change.right, configuration);
    return `a configuration change that ${what}`;
  }
  if (type === "empty") return "an empty entry that replaces a rejected configuration change";
  if (data.length === 0) return "an entry without data";
  const bytes = `a command of ${many(data.length, "byte")}`;
  return data instanceof LeftOut ? `${bytes} (payload not recorded)` : describe(data) ?? bytes;
}

/** Describes a command of RaftKV, or quotes one that is text. Returns null for any other. */
export function describeCommand(data: Bytes): string | null {
  return describeTextCommand(data) ?? describeKvData(data);
}

/** Describes a configuration change as a verb phrase: `adds node 4 as a learner`. */
export function describeConfChange(change: ConfChange, before?: ConfigurationIds): string {
  if (leavesJoint(change)) return "leaves the joint configuration";
  const all = change.changes.filter(({ id }) => id !== 0).map((one) => describeOneChange(one, before));
  const what = all.length === 0 ? "changes nothing" : listInWords(all);
  switch (change.transition) {
    case "auto":
      return what;
    case "jointImplicit":
      return `${what}, through a joint configuration`;
    case "jointExplicit":
      return `${what}, through a joint configuration that must be left explicitly`;
  }
}

function describeOneChange({ id, type }: Change, before?: ConfigurationIds): string {
  switch (type) {
    case "addNode":
      return before?.learners.includes(id) ? `makes learner ${id} a voter` : `adds node ${id} as a voter`;
    case "addLearnerNode":
      return before?.voters.includes(id) ? `makes voter ${id} a learner` : `adds node ${id} as a learner`;
    case "removeNode":
      return `removes node ${id}`;
    case "updateNode":
      return `updates the metadata of node ${id}`;
  }
}
