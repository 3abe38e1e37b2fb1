// An HTTP client for real processes that retries until it succeeds, like the one in TinyKV's tests.
import { assert } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { ColumnFamily } from "../../../effects/kv/mod.ts";
import type { ProcessCluster } from "../../tools/processes/cluster.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import type { LogStatus, StoreClient } from "./scripts.ts";

interface Answer {
  readonly status: number;
  readonly body: string;
}

/** The maximum number of attempts and the delay between them. */
const TRIES = 1_200;
const PAUSE_MS = 50;

export class ProcessClient implements StoreClient {
  readonly #cluster: ProcessCluster;
  /** The node that responded last. */
  #at = 0;

  constructor(cluster: ProcessCluster) {
    this.#cluster = cluster;
  }

  async put(key: string, value: string, cf?: ColumnFamily): Promise<void> {
    await this.#insist([204], `${path(key, cf)}?timeoutMs=1000`, { method: "PUT", body: value });
  }

  async delete(key: string, cf?: ColumnFamily): Promise<void> {
    await this.#insist([200], `${path(key, cf)}?timeoutMs=1000`, { method: "DELETE" });
  }

  async get(key: string, cf?: ColumnFamily): Promise<Option<string>> {
    const { body, status } = await this.#insist([200, 404], `${path(key, cf)}?timeoutMs=1000`);
    return status === 200 ? O.some(body) : O.none;
  }

  async local(id: NodeId, key: string, cf?: ColumnFamily): Promise<string | null | undefined> {
    const answer = await this.#fetch(id, `${path(key, cf)}?consistency=stale`);
    return answer?.status === 404 ? null : answer?.status === 200 ? answer.body : undefined;
  }

  async status(id: NodeId): Promise<LogStatus> {
    const answer = await this.#fetch(id, "/status");
    assert(answer?.status === 200, `node ${id} answers`);
    return JSON.parse(answer.body);
  }

  /** Tries the nodes in turn until one responds with a status in `wanted`. */
  async #insist(wanted: readonly number[], path: string, init?: RequestInit): Promise<Answer> {
    const { clock, ids } = this.#cluster;
    for (let tries = 0; tries < TRIES; tries++) {
      const answer = await this.#fetch(ids[this.#at % ids.length], path, init);
      if (answer !== undefined && wanted.includes(answer.status)) return answer;
      this.#at++;
      await wait(PAUSE_MS, clock);
    }
    throw new Error(`No node answers ${init?.method ?? "GET"} ${path}.`);
  }

  async #fetch(id: NodeId, path: string, init?: RequestInit): Promise<Answer | undefined> {
    try {
      const response = await fetch(`http://${this.#cluster.locationOf(id).http}${path}`, init);
      return { status: response.status, body: await response.text() };
    } catch {
      return undefined; // the node is down or stopping
    }
  }
}

function path(key: string, cf: ColumnFamily = "default"): string {
  return `/raw/${cf}/${key}`;
}
