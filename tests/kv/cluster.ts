// Three nodes of RaftKV in one process.
import type { KvCommand, KvReply } from "../../effects/kv/machine/command.ts";
import type { KvAnswer, KvQuery } from "../../effects/kv/machine/query.ts";
import { kvStateMachine, memoryStore } from "../../effects/kv/mod.ts";
import { systemClock } from "../../effects/base/clock/clock.ts";
import { silentLogger } from "../../effects/base/logging/logger.ts";
import type { RaftNode } from "../../effects/runtime/node/contract/raft_node.ts";
import { startNode } from "../../effects/runtime/start_node.ts";
import { systemRandom } from "../../effects/base/random/random.ts";
import { memoryStorage } from "../../effects/runtime/storage/memory_storage.ts";
import { memoryNetwork } from "../../effects/runtime/transport/memory/memory_network.ts";

export function startThree(): Promise<readonly RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>[]> {
  const network = memoryNetwork(systemClock, systemRandom);
  const cluster = { 1: "one", 2: "two", 3: "three" };
  return Promise.all(
    Object.entries(cluster).map(([id, address]) =>
      startNode({
        id: Number(id),
        cluster,
        storage: memoryStorage(),
        transport: network.transport(address),
        stateMachine: kvStateMachine(memoryStore()),
        electionMs: 200,
        heartbeatMs: 20,
        logger: silentLogger,
      })
    ),
  );
}
