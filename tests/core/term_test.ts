import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import type { PeerMessage } from "../../core/message.ts";
import { adoptTerm } from "../../core/term.ts";
import { after, follower, FROM_1, LAST, leader, outputs } from "./nodes.ts";

describe("The term rules", () => {
  const TYPES = ["Append", "Heartbeat", "InstallSnapshot", "AppendResponse", "TimeoutNow"];
  const message = (type: string, term: number) => ({ type, ...FROM_1, term }) as PeerMessage;

  it("answers only the entries and heartbeats of an older term", () => {
    assertEquals(TYPES.filter((type) => outputs(follower(), message(type, 1)).length > 0), ["Append", "Heartbeat"]);
  });

  it("learns the leader of a new term only from replication", () => {
    const named = TYPES.filter((type) => O.isSome(adoptTerm(follower(), message(type, 3)).lead));
    assertEquals(named, ["Append", "Heartbeat", "InstallSnapshot"]);
  });

  it("an old commit notice does not depose a leader", () => {
    const node = leader({ commit: 0, applied: 0 });
    assertEquals(after(node, { type: "CommitNotice", ...FROM_1, term: 1, committed: LAST }), node);
  });
});
