// Mutants of the checks on messages that no correct peer sends. The simulator's peers are correct, so a property test
// catches these.
import type { Detector } from "../detector.ts";
import type { Mutant } from "../mutant.ts";

const ANY_MESSAGE: Detector = {
  by: "tests",
  file: "tests/core/properties/peer_messages_test.ts",
  filter: "Whatever a peer sends",
};

export const PEERS: readonly Mutant[] = [
  {
    name: "candidate-adopts-term-0",
    area: "protocol",
    file: "core/candidate.ts",
    find: "checksPeers(candidate.options) ? candidate.term : message.term",
    replace: "message.term",
    description: "A heartbeat of term 0 lowers a candidate's term, so that it votes again. etcd-io/raft does this.",
    detector: ANY_MESSAGE,
    expected: ["never lowers its term"],
  },
  {
    name: "believes-acknowledgements-beyond-its-log",
    area: "protocol",
    file: "core/append_response.ts",
    find: "index > leader.log.lastIndex && ",
    replace: "index > leader.log.lastIndex + 1 && ",
    description: "An acknowledgement of the next index lets a leader commit that entry alone.",
    detector: ANY_MESSAGE,
    expected: ["never believes an acknowledgement beyond its log"],
  },
  {
    name: "believes-acknowledgements-of-future-reads",
    area: "protocol",
    file: "core/read_index.ts",
    find: "position > confirmed + pending.length && ",
    replace: "position > confirmed + pending.length + 1 && ",
    description: "A response to a heartbeat counts for a read that starts later.",
    detector: ANY_MESSAGE,
    expected: ["never believes an acknowledgement of a read"],
  },
  {
    name: "first-entry-may-have-any-index",
    area: "protocol",
    file: "core/append.ts",
    find: "entries[0].index === prev.index + 1 && ",
    replace: "",
    description: "An Append that repeats an earlier entry makes a follower acknowledge one that it has not compared.",
    detector: ANY_MESSAGE,
    expected: ["acknowledges and commits only entries that it has compared"],
  },
  {
    name: "later-entries-may-have-any-index",
    area: "protocol",
    file: "core/append.ts",
    find: " && areConsecutive(entries, 0)",
    replace: "",
    description: "The same for an Append whose first entry has the right index.",
    detector: ANY_MESSAGE,
    expected: ["acknowledges and commits only entries that it has compared"],
  },
];
