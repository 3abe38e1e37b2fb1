// After each crash of a simulated host, opens a copy of its disk and checks what the node would recover: everything that
// it has promised to be durable, and the identities of its peers.
import * as E from "fp-ts/lib/Either.js";
import { Log, type Node, type NodeId } from "../../../../core/mod.ts";
import type { MemoryDisk } from "../../../base/disk/memory_disk.ts";
import { loadMetadata } from "../../../runtime/node/state/metadata.ts";
import type { Found } from "../../../runtime/storage/storage.ts";
import type { HostView } from "../../invariants/mod.ts";
import type { HostEnvironment } from "./environment.ts";
import { commitOf, inspectDisk } from "./inspect.ts";

interface AuditedHost extends HostView {
  readonly disk: MemoryDisk;
  readonly diskFaults: ReadonlySet<string>;
  readonly gone: boolean;
}

type Environment = Pick<HostEnvironment<unknown, unknown, unknown, unknown>, "clock" | "fail" | "observer">;

export class DiskAudit {
  readonly #host: AuditedHost;
  readonly #environment: Environment;
  readonly #knownMembers = new KnownMembers();
  /** The log of a stopped node: the one in memory at the crash, until `run` has read the one on disk. */
  log: Log = Log.after();

  constructor(host: AuditedHost, environment: Environment) {
    this.#host = host;
    this.#environment = environment;
  }

  processEnded(node: Node): void {
    this.log = node.log;
    this.#knownMembers.processEnded(node);
  }

  /** Runs the durability checks on a stopped host's disk. */
  async run(): Promise<void> {
    const host = this.#host;
    const { clock, fail, observer } = this.#environment;
    const found = await inspectDisk(host.disk, clock);
    if (E.isRight(found)) {
      this.log = found.right.log;
      if (host.gone) return;
      observer.audited(found.right, host);
      this.#checkKnownMembers(found.right);
    } else if (host.diskFaults.has("flippedBits")) {
      // Detected corruption excuses lost entries. The cluster-wide invariants still apply.
      observer.wiped(host);
    } else {
      fail("A crash damages nothing that was durable", `node ${host.id}: ${found.left.message}`);
    }
  }

  /** Whether the node has durably recorded the peer's data directory ID and a commit index of at least `commit`. */
  async remembers(peer: NodeId, commit: number): Promise<boolean> {
    const found = await inspectDisk(this.#host.disk, this.#environment.clock);
    if (E.isLeft(found)) return false;
    if (this.#host.node !== null) this.#knownMembers.processEnded(this.#host.node);
    this.#checkKnownMembers(found.right);
    return loadMetadata(found.right).peers.has(peer) && commitOf(found.right) >= commit;
  }

  #checkKnownMembers(found: Found): void {
    const { diskFaults, id } = this.#host;
    const [forgotten] = this.#knownMembers.forgotten(loadMetadata(found).peers.keys());
    if (forgotten === undefined || diskFaults.has("flippedBits")) return;
    this.#environment.fail(
      "Members are remembered",
      `node ${id} has forgotten the data directory ID of node ${forgotten}`,
    );
  }
}

/** The last state of a node before its process ended. */
interface FinalState {
  /** The last entry that was applied. */
  readonly applied: number;
  /** The configuration at that index. */
  readonly configuration: { readonly members: readonly NodeId[] };
}

/**
 * Compares the peers' data directory IDs that a node has recorded before and after a crash. If it forgot one, that member
 * could return with an empty disk and vote twice.
 */
export class KnownMembers {
  #known: readonly NodeId[] = [];
  #applied = -1;
  #members: readonly NodeId[] = [];

  /** Keeps the configuration with the highest applied index, because a restarted node replays older ones. */
  processEnded({ applied, configuration: { members } }: FinalState): void {
    if (applied < this.#applied) return;
    const before = this.#members;
    this.#members = applied === this.#applied ? members.filter((id) => before.includes(id)) : members;
    this.#applied = applied;
  }

  /** The previously recorded members that are missing from `found`. */
  forgotten(found: Iterable<NodeId>): readonly NodeId[] {
    const known = [...found];
    const before = this.#known;
    this.#known = known;
    return before.filter((id) => this.#members.includes(id) && !known.includes(id));
  }
}
