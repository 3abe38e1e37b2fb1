// Names the stated voters whose files are missing from another Raft's run with one file per node.
import type { NodeId } from "../../../core/entry.ts";
import { nodesInWords } from "../../base/words.ts";
import type { Note } from "../events/notes.ts";
import { type Events, peerMessageOf } from "../events/log_event.ts";
import type { ParsedFile } from "../parse/parse_log.ts";
import { writersOf } from "../events/event_nodes.ts";
import { withoutDebugOutput } from "../foreign/formats/debug_output.ts";

/** `otherFiles` have no messages. A leader's file may be among them, because a leader need not handle any call. */
export function describeMissingVoters(files: readonly ParsedFile[], otherFiles: readonly string[]): readonly Note[] {
  if (files.length < 2 || files[0].choice.kind === "native") return [];
  const logs = withoutDebugOutput(files.map(({ events }) => events));
  const owners = logs.map(ownersOf);
  if (owners.some(({ length }) => length > 1)) return [];
  const present = new Set(owners.flat());
  const missing = new Set<NodeId>();
  const senders = new Set<NodeId | undefined>();
  /** A node that only makes calls has nothing to log, and may never have created its file. */
  let hasOnlyCalls = true;
  for (const events of logs) {
    for (const event of events) {
      const { happened } = event;
      const message = peerMessageOf(event);
      senders.add(happened.kind === "rpc" ? happened.rpc.from : message?.from);
      hasOnlyCalls &&= message === null && happened.kind !== "applied";
      // Unless two of its voters have files, one file may hold the whole cluster.
      if (happened.kind !== "voters" || happened.voters.filter((id) => present.has(id)).length < 2) continue;
      for (const id of happened.voters) if (!present.has(id)) missing.add(id);
    }
  }
  const extensions = new Set(files.map(({ log }) => extensionOf(log.name)));
  const unattributed = owners.filter(({ length }) => length === 0).length +
    otherFiles.filter((name) => extensions.has(extensionOf(name))).length;
  if (missing.size <= unattributed) return [];
  senders.delete(undefined);
  const hasSoleCaller = hasOnlyCalls && senders.size === 1;
  // A voter that has sent nothing may never have run.
  const hasRun = !hasSoleCaller && [...missing].filter((id) => senders.has(id)).length > unattributed;
  return [{
    text: `No file beside ${files[0].log.name} has the lines of ${nodesInWords([...missing])}. ` +
      "Pass the logs of all stated voters together.",
    omission: hasRun ? "missing-lines" : undefined,
    namesFile: true,
  }];
}

function ownersOf(events: Events): readonly NodeId[] {
  const owners = new Set(writersOf(events));
  if (owners.size > 0) return [...owners];
  for (const { happened } of events) if (happened.kind === "applied") owners.add(happened.applied.node);
  return [...owners];
}

function extensionOf(name: string): string {
  return /\.\w+$/.exec(name)?.[0] ?? "";
}
