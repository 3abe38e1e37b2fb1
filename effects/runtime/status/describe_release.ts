// The sentences about a release in progress, which the page, `status` and `doctor` show near the top.
import { capital, nodesInWords } from "../../base/words.ts";
import { isMigration } from "../diagnosis/roots.ts";
import { nodesOf } from "../findings/affected_nodes.ts";
import type { Facts } from "./overview_facts.ts";

/** The version in force, unless no member's machine has versions. The observer's program may be the last one without. */
export function machineVersionIn({ current, observer }: Facts): number | undefined {
  return (observer.machine ?? current.find(({ machine }) => machine !== undefined)?.machine)?.version;
}

/** A forgotten member holds a release up for ever, so it must be easy to find. */
export function describeRelease(facts: Facts): readonly string[] {
  const { machine, members } = facts.observer;
  const newest = Math.max(...members.map(({ appVersion = 0 }) => appVersion));
  const outdated = members.filter(({ appVersion = newest }) => appVersion < newest).map(({ id }) => id);
  const inForce = machineVersionIn(facts);
  if (inForce === undefined) {
    return outdated.length === 0
      ? []
      : [`The rollout of appVersion ${newest} is waiting for ${nodesInWords(outdated)}.`];
  }
  if (newest <= inForce) return [];
  const name = `version ${newest} of the machine`;
  const unproven = machine?.waitsFor?.filter((id) => !outdated.includes(id)) ?? [];
  const isReady = machine?.held === true && outdated.length + unproven.length === 0;
  const waitsFor = (ids: readonly number[], what: string): readonly string[] =>
    ids.length === 0 ? [] : [`${capital(name)} waits for ${nodesInWords(ids)} ${what}.`];
  return [
    ...waitsFor(outdated, "to be upgraded"),
    ...waitsFor(unproven, "to pass the trial of its migration"),
    ...isReady ? [`${capital(name)} is held, so every node can be rolled back. To switch, run raftfold release.`] : [],
    ...describeActivity(facts, "trial", `in a trial of ${name}`),
    ...describeActivity(facts, "switch", `switching to ${name}`),
  ];
}

/** Leaves out the nodes whose migration has taken long enough to be a finding. */
function describeActivity({ current, ongoing }: Facts, activity: string, what: string): readonly string[] {
  const found = ongoing.flatMap(({ cause }) => isMigration(cause) ? nodesOf(cause) : []);
  const ids = current.filter(({ id, machine }) => machine?.activity === activity && !found.includes(id))
    .map(({ id }) => id).sort((a, b) => a - b);
  return ids.length === 0 ? [] : [`${capital(nodesInWords(ids))} ${ids.length === 1 ? "is" : "are"} ${what}.`];
}
