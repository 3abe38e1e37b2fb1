/**
 * Checks what a node would recover from its disk.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { Log, type Node, type NodeId } from "../../../../core/mod.ts";
import type { MemoryDisk } from "../../../runtime/disk/memory_disk.ts";
import { loadMetadata } from "../../../runtime/node/metadata.ts";
import type { Found } from "../../../runtime/storage/storage.ts";
import type { HostView } from "../../invariants/mod.ts";
import type { HostEnvironment } from "./environment.ts";
import { commitOf, inspectDisk } from "./inspect.ts";
import { KnownMembers } from "./known_members.ts";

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
    const [host, { clock, fail, observer }] = [this.#host, this.#environment];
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
