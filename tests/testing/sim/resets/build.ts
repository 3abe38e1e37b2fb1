// The parts of one release that a simulated member needs. A node gets reports only from its own release's transport.
import { pathToFileURL } from "node:url";
import { replicate } from "../../../../effects/embedded/replicate/replicate.ts";
import { memoryStorage } from "../../../../effects/runtime/storage/memory_storage.ts";
import { DEFAULT_LIMITS } from "../../../../effects/runtime/transport/limits.ts";
import { OpenTcpTransport } from "../../../../effects/runtime/transport/tcp/open_tcp_transport.ts";
import { newContext } from "../../../../effects/runtime/transport/tcp/transport_context.ts";

export const CURRENT_BUILD = { DEFAULT_LIMITS, memoryStorage, newContext, OpenTcpTransport, replicate } as const;

export type Build = typeof CURRENT_BUILD;

/** Loads the release that is unpacked in `directory`. */
export async function loadBuild(directory: string): Promise<Build> {
  const load = (path: string) => import(pathToFileURL(`${directory}/effects/${path}`).href);
  return {
    ...await load("mod.ts"),
    ...await load("runtime/transport/limits.ts"),
    ...await load("runtime/transport/tcp/open_tcp_transport.ts"),
    ...await load("runtime/transport/tcp/transport_context.ts"),
  };
}
