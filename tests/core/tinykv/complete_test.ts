import { assertEquals, assertStringIncludes } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { landingTest } from "../../support/tiers.ts";
import { runDeno } from "../../support/process.ts";
import { isGranted } from "../../support/permissions.ts";

const ELECTION_2AA = [
  "TestCampaignWhileLeader2AA",
  "TestCandidateElectionTimeoutRandomized2AA",
  "TestCandidateFallback2AA",
  "TestCandidateResetTermMessageType_MsgAppend2AA",
  "TestCandidateResetTermMessageType_MsgHeartbeat2AA",
  "TestCandidateStartNewElection2AA",
  "TestCandidateUpdateTermFromMessage2AA",
  "TestCandidatesElectionTimeoutNonconflict2AA",
  "TestDisruptiveFollower2AA",
  "TestFollowerElectionTimeoutRandomized2AA",
  "TestFollowerStartElection2AA",
  "TestFollowerUpdateTermFromMessage2AA",
  "TestFollowerVote2AA",
  "TestFollowersElectionTimeoutNonconflict2AA",
  "TestLeaderBcastBeat2AA",
  "TestLeaderCycle2AA",
  "TestLeaderElection2AA",
  "TestLeaderElectionInOneRoundRPC2AA",
  "TestLeaderUpdateTermFromMessage2AA",
  "TestRecvMessageType_MsgBeat2AA",
  "TestSingleNodeCandidate2AA",
  "TestSplitVote2AA",
  "TestStartAsFollower2AA",
  "TestVoteFromAnyState2AA",
];

/** Older versions of the course have these in 2AA, so both filters select them. */
const RENAMED_2AB = [
  "TestRecvMessageType_MsgRequestVote2AB",
  "TestVoter2AB",
];

/** The other 24 of part 2AB. */
const REPLICATION_2AB = [
  "TestAllServerStepdown2AB",
  "TestCandidateConcede2AB",
  "TestCommitWithHeartbeat2AB",
  "TestCommitWithoutNewTermEntry2AB",
  "TestDuelingCandidates2AB",
  "TestFollowerAppendEntries2AB",
  "TestFollowerCheckMessageType_MsgAppend2AB",
  "TestFollowerCommitEntry2AB",
  "TestHandleMessageType_MsgAppend2AB",
  "TestHeartbeatUpdateCommit2AB",
  "TestLeaderAcknowledgeCommit2AB",
  "TestLeaderCommitEntry2AB",
  "TestLeaderCommitPrecedingEntries2AB",
  "TestLeaderElectionOverwriteNewerLogs2AB",
  "TestLeaderIncreaseNext2AB",
  "TestLeaderOnlyCommitsLogFromCurrentTerm2AB",
  "TestLeaderStartReplication2AB",
  "TestLeaderSyncFollowerLog2AB",
  "TestLogReplication2AB",
  "TestOldMessages2AB",
  "TestProgressLeader2AB",
  "TestProposal2AB",
  "TestSingleNodeCommit2AB",
  "TestVoteRequest2AB",
];

const RAW_NODE_2AC = ["TestRawNodeRestart2AC", "TestRawNodeStart2AC"];

const SNAPSHOT_2C = [
  "TestProvideSnap2C",
  "TestRawNodeRestartFromSnapshot2C",
  "TestRestoreFromSnapMsg2C",
  "TestRestoreFromSnapWithOverlapingPeersMsg2C",
  "TestRestoreIgnoreSnapshot2C",
  "TestRestoreSnapshot2C",
  "TestSlowNodeRestore2C",
];

const MEMBERSHIP_3A = [
  "TestAddNode3A",
  "TestCommitAfterRemoveNode3A",
  "TestLeaderTransferAfterSnapshot3A",
  "TestLeaderTransferBack3A",
  "TestLeaderTransferReceiveHigherTermVote3A",
  "TestLeaderTransferRemoveNode3A",
  "TestLeaderTransferSecondTransferToAnotherNode3A",
  "TestLeaderTransferToNonExistingNode3A",
  "TestLeaderTransferToSelf3A",
  "TestLeaderTransferToSlowFollower3A",
  "TestLeaderTransferToUpToDateNode3A",
  "TestLeaderTransferToUpToDateNodeFromFollower3A",
  "TestRawNodeProposeAddDuplicateNode3A",
  "TestRawNodeProposeAndConfChange3A",
  "TestRemoveNode3A",
  "TestTransferNonMember3A",
];

describe("The TinyKV port", { ignore: !isGranted("read") }, () => {
  it("has all 75 raft tests, each in a top-level suite that --filter finds by its part", () => {
    const found: string[] = [];
    for (const { name: file } of Deno.readDirSync(new URL(".", import.meta.url))) {
      if (!file.endsWith("_test.ts")) continue;
      for (const suite of Deno.readTextFileSync(new URL(file, import.meta.url)).split(/^(?=describe\(|suite\()/m)) {
        for (const [, name, part] of suite.matchAll(/(?:it|describe|suite)\("(Test\w+(\d[A-C]+))/g)) {
          assertStringIncludes(suite.split("\n")[0], part);
          found.push(name);
        }
      }
    }
    const expected = [ELECTION_2AA, RENAMED_2AB, REPLICATION_2AB, RAW_NODE_2AC, SNAPSHOT_2C, MEMBERSHIP_3A].flat();
    assertEquals(expected.length, 75);
    assertEquals(found.sort(), expected.sort());
  });
});

landingTest("`deno task test:2aa` passes the 26 election tests under their 2AA names, and can select one", async () => {
  const passed = async (...args: string[]) => {
    const { code, stdout } = await runDeno(["task", "test:2aa", ...args], {
      env: { RAFTFOLD_STD: "stand-ins" },
      cwd: new URL("../../../", import.meta.url),
    });
    assertEquals(code, 0, stdout);
    return Array.from(stdout.matchAll(/^(\S+) \.\.\. ok/gm), ([, name]) => name).sort();
  };
  assertEquals(await passed(), [...ELECTION_2AA, ...RENAMED_2AB.map((name) => name.replace("2AB", "2AA"))].sort());
  assertEquals(await passed("--filter", "TestVoter2AA"), ["TestVoter2AA"]);
});
