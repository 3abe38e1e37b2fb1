// The options of `restore`.
import { argument, flag, json, required, type ValuesOf } from "../parameter.ts";
import { positive, text } from "../option_parsers.ts";
import { members } from "./members.ts";

export const restoreOptions = {
  file: argument("<file>", "the backup", text),
  newCluster: flag("required: confirms that this starts a new cluster"),
  id: required("<n>", "this member's id", positive),
  cluster: required("<list>", "the initial members of the new cluster: 1=host:port,2=host:port", members),
  data: required("<folder>", "this member's data directory, which must be empty or not exist", text),
  json,
};

/** The parsed options of `restore`. */
export type RestoreOptions = ValuesOf<typeof restoreOptions>;
