// For the one deploy that replaces processes of raftfold 0.5.0. They are not ephemeral, so nothing else removes them.
import type { ClusterMember } from "@raftfold/raftfold";

/** The first cluster version with ephemeral members. */
const EPHEMERAL_VERSION = 7;

/** Removes each old voter that has stopped, as long as there are more than `expect` voters. */
export function removeStoppedOldVoters(member: ClusterMember, expect: number): void {
  const timer = setInterval(async () => {
    const { clusterVersion = 0, members } = member.node.status();
    if (clusterVersion >= EPHEMERAL_VERSION) return;
    const voters = members.filter(({ part }) => part === "voter");
    // A voter that stopped before this process started has no known version.
    const old = voters.find(({ connected, version = 0 }) => !connected && version < EPHEMERAL_VERSION);
    if (old === undefined || voters.length <= expect) return;
    console.error(`Removing node ${old.id}:`, await member.node.changeMembers({ remove: [old.id] }));
  }, 2_000);
  const stop = (): void => clearInterval(timer);
  member.stopped.then(stop, stop);
}
