/** The hints for hosts allow for the order of a joined run, which is only one of those that fit its files. */
import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { checkFiles } from "../recorded_runs.ts";

const HEADER = '{"version":"1.7","nodes":[1,2],"disk":"logged"}';
const REQUEST = { type: "RequestVote", from: 1, to: 2, term: 1 };
const vote = (from: number): object => ({ type: "RequestVoteResponse", from, to: 1, term: 1, granted: true });
const APPEND = { type: "Append", from: 1, to: 2, term: 1, entries: [{ term: 1 }] };

function processLog(node: number, at: number, ...messages: readonly object[]): string {
  return [HEADER, ...messages.map((message) => JSON.stringify({ node, at, message })), ""].join("\n");
}

async function hintsOf(leader: string, follower: string): Promise<readonly string[]> {
  const [report, ...others] = await checkFiles(new Map([["n1", leader], ["n2", follower]]));
  assertEquals([report.violations, others], [[], []]);
  return report.hints.map(({ kind, message }) => `${kind}: ${message}`);
}

describe("a follower that restarts without its latest write", () => {
  // Its clock is ahead, so its restart is merged after the leader's lines.
  const [early, late] = [1_000, 2_000];
  const election = [{ type: "Campaign" }, vote(1), vote(2)];

  it("is not blamed if it sends the same message again after the restart", async () => {
    const follower = processLog(2, early, REQUEST) + processLog(2, late, REQUEST);
    assertEquals(await hintsOf(processLog(1, early, ...election), follower), []);
  });

  it("is blamed if only the lost write explains a message", async () => {
    const follower = processLog(2, early, REQUEST) + processLog(2, late, { type: "Tick" });
    assertEquals(await hintsOf(processLog(1, early, ...election), follower), [
      "host-rule-2: node 2 restarts in term 0, but had stored term 1",
    ]);
  });

  it("is not said to have stored entries that it only acknowledged", async () => {
    const ack = { type: "AppendResponse", from: 2, to: 1, term: 1, index: 1 };
    const follower = processLog(2, early, REQUEST, APPEND) + processLog(2, late, { type: "Tick" });
    assertEquals(await hintsOf(processLog(1, early, ...election, ack), follower), [
      "host-rule-2: node 2 restarts with a log that ends at index 0, but had told a peer that it has index 1",
    ]);
  });
});
