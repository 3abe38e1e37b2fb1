// Checks the clusters that the pods of a deployment form. There should be one, it must not mix with another deployment's, and
// it must not lose a member that has data. If a second cluster forms and has no writes, it must give way: its nodes stop, or set
// their data aside and start over.
import type { NodeId } from "../../../../core/entry.ts";
import { type Check, CommittedEntries } from "../../../checks/invariants/mod.ts";
import { decodeRefusal } from "../../../runtime/transport/refusal.ts";
import * as invariants from "../../invariants/mod.ts";
import type { Machine } from "../simulated_host/machine.ts";
import { Observer } from "../observe/observer.ts";
import type { FormedCluster, World } from "./world.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { type Configuration, INITIAL_SIZE, type Pod } from "./pod.ts";

/** The part of a `Deployment` that knows which cluster each pod is in. */
export class ClusterChecks {
  readonly pods: Pod[] = [];
  /** The id of the first cluster that formed. */
  original: string | null = null;
  /** Whether a pod may enter a second cluster, because it cannot tell its situation from a first start. */
  mayFork: (pod: Pod) => boolean = () => false;
  /** Whether a node may be refused for its version, because a later release has started. */
  mayBeOutdated: (id: NodeId) => boolean = () => false;
  protected readonly world: World;
  /** With `isPermanent`, one observer checks all pods from their first step. Otherwise, each cluster has its own. */
  protected readonly sharedObserver: Pick<FormedCluster, "hosts" | "observer"> | null;

  constructor(readonly configuration: Configuration, world: World) {
    this.world = world;
    this.sharedObserver = configuration.isPermanent ? this.observe(invariants.allChecks()) : null;
  }

  /** Checks what must hold at all times. */
  check(): void {
    if (this.sharedObserver !== null) return; // its observer sees every step
    for (const pod of this.pods) {
      const { clusterId, epoch = 0, id = 0, last, removed = [] } = pod.node?.status() ?? {};
      // An empty node takes the id of any cluster that it meets, even if it then stops.
      if (clusterId === undefined || last === 0) continue;
      const cluster = this.clusterWithId(clusterId);
      cluster.hasWrites ||= epoch > 0;
      if (pod.member?.clusterId !== clusterId) this.#enter(pod, clusterId);
      pod.member = { clusterId, id };
      if (!pod.isOldCopy) beginObserving(pod.machine, cluster);
      if (!this.configuration.isEphemeral) this.#checkRemovals(clusterId, removed);
    }
  }

  /** Checks two clusters that have had time to meet, and returns the pods of the second. */
  checkSecondCluster(): readonly Pod[] {
    const running = this.pods.filter(({ hasGivenWay, member, node }) => !hasGivenWay && member && node);
    const second = running.filter(({ member }) => member?.clusterId !== this.original);
    for (const { member, name } of second) {
      if (member && !this.clusterWithId(member.clusterId).hasWrites) {
        this.world.fail("A cluster without writes gives way", `${name} runs`);
      }
    }
    // The first cluster cannot notice a pod that its discovery list does not lead to.
    const isListed = second.some((pod) => this.configuration.isShared || this.pods.indexOf(pod) < INITIAL_SIZE);
    this.#requireAlarm(second);
    if (isListed) this.#requireAlarm(running.filter((pod) => !second.includes(pod)));
    return second;
  }

  /** Adds a line about a pod to the story of the run. */
  tell({ name }: Pod, sentence: string): void {
    this.world.trace.tell(`${this.configuration.namespace}/${name} ${sentence}`);
  }

  /** Called when `pod` refuses a message of node `from`. Only a rolled-back volume or an old release justifies that. */
  protected checkAccusation(pod: Pod, from: NodeId, reason: string): void {
    const oldCopies = this.pods.filter(({ isOldCopy }) => isOldCopy);
    if (oldCopies.some(({ machine }) => machine.id === from || machine === pod.machine)) return;
    if (decodeRefusal(reason)?.code === "Outdated" && this.mayBeOutdated(from)) return;
    this.world.fail("Correct nodes accept each other's messages", `node ${from}: ${reason}`);
  }

  /** Called when a pod has set its data aside. Only a member of a second cluster without writes may do that. */
  protected checkStartOver(pod: Pod): void {
    const { isOldCopy, member, name } = pod;
    this.forgetMember(pod);
    if (member === null) return;
    this.tell(pod, "starts over");
    const mustStay = member.clusterId === this.original || this.clusterWithId(member.clusterId).hasWrites;
    if (mustStay && !isOldCopy && !this.configuration.isEphemeral) {
      this.world.fail("A cluster with writes never stops", `${name} has set the data of ${member.clusterId} aside`);
    }
  }

  protected forgetMember(pod: Pod): void {
    const { machine, member } = pod;
    machine.observer.wiped(machine);
    const hosts = member === null ? [] : this.clusterWithId(member.clusterId).hosts;
    if (hosts.includes(machine)) hosts.splice(hosts.indexOf(machine), 1);
    machine.observer = this.observe([]).observer;
    machine.node = null;
    pod.member = null;
    pod.isOldCopy = false;
  }

  protected clusterWithId(id: string): FormedCluster {
    const { namespace } = this.configuration;
    return entryOf(
      this.world.clusters,
      id,
      () => ({ namespace, ...this.observe(checksOfCluster()), hasWrites: false }),
    );
  }

  protected observe(checks: readonly Check[]): Pick<FormedCluster, "hosts" | "observer"> {
    const hosts: Machine[] = [];
    return { hosts, observer: new Observer({ checks, cluster: { hosts }, fail: this.world.fail.bind(this.world) }) };
  }

  /** Called when a pod is first seen in a cluster. */
  #enter(pod: Pod, clusterId: string): void {
    const { namespace } = this.configuration;
    const where = `${pod.name} in ${namespace}`;
    const cluster = this.clusterWithId(clusterId);
    this.tell(pod, `is node ${pod.node?.id} of cluster ${clusterId}`);
    this.original ??= clusterId;
    if (cluster.namespace !== namespace) {
      this.world.fail("Nodes join only their own cluster", `${where} is in a cluster of ${cluster.namespace}`);
    } else if (clusterId !== this.original && !this.mayFork(pod)) {
      this.world.fail("A deployment forms one cluster", `${where} is in ${clusterId}, not ${this.original}`);
    }
  }

  #checkRemovals(clusterId: string, removed: readonly NodeId[]): void {
    const victim = this.pods.find(({ isOldCopy, member }) =>
      !isOldCopy && member?.clusterId === clusterId && removed.includes(member.id)
    );
    if (victim === undefined) return;
    const where = `${victim.name} in ${this.configuration.namespace}`;
    this.world.fail("No member with data is removed", `${where} has the data of node ${victim.member?.id}`);
  }

  /** One of these pods, which form one cluster, must have noticed the other cluster. */
  #requireAlarm(pods: readonly Pod[]): void {
    const observations = pods.flatMap(({ node }) => node?.journal.observations() ?? []);
    const hasAlarm = observations.some((seen) =>
      seen.type === "Alert" && seen.code === "OtherCluster" && seen.to === null
    );
    if (pods.length > 0 && !hasAlarm) {
      this.world.fail("Two clusters raise the alarm", `the cluster of ${pods[0].name} does not`);
    }
  }
}

/** Lets the cluster's observer check the machine's steps. The checks can begin only when no entry is being applied. */
function beginObserving(machine: Machine, { hosts, observer }: FormedCluster): void {
  const { node } = machine;
  if (machine.observer === observer || node === null || node.applied < node.commit) return;
  hosts.push(machine);
  machine.observer = observer;
  observer.started(machine, node, []);
}

/** A node is checked from when it knows its cluster, so checks that need every vote and acknowledgement are left out. */
function checksOfCluster(): readonly Check[] {
  const committed = new CommittedEntries();
  return [
    invariants.electionSafety(),
    invariants.leaderAppendOnly(),
    invariants.logMatching(),
    invariants.leaderCompleteness(committed),
    invariants.stateMachineSafety(),
    invariants.oneVotePerTerm(),
    invariants.nothingGoesBack(),
    invariants.committedStays(committed),
    invariants.promisesAreKept(committed),
  ];
}
