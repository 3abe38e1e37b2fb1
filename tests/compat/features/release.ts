// The modules of one release, and the ways to get an older one.
import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import { cpSync, existsSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { loadLua } from "../../../effects/kv/lua/mod.ts";
import * as kv from "../../../effects/kv/mod.ts";
import * as raft from "../../../effects/mod.ts";
import { SUPPORTED_VERSION, supports } from "../../../effects/runtime/node/state/cluster_versions.ts";
import type { PeerIdentity, TransportHandler } from "../../../effects/runtime/transport/transport.ts";
import * as wire from "../../../effects/wire/mod.ts";
import { git } from "../releases.ts";

export interface Release {
  readonly raft: typeof raft;
  readonly kv: typeof kv;
  readonly wire: typeof wire;
  /** The highest cluster version that it supports. */
  readonly version: number;
  /** Whether this is the current code, which only announces an older version. */
  readonly isDisguised: boolean;
}

export const CURRENT: Release = { raft, kv, wire, version: SUPPORTED_VERSION, isDisguised: false };

/** The current code in the place of a release that supports only `version`. */
export function disguisedAs(version: number): Release {
  return { ...CURRENT, version, isDisguised: true };
}

/** Unpacks the release at `commit` into the empty `directory`, and loads it. */
export async function loadRelease(commit: string, version: number, directory: string): Promise<Release> {
  if (git("archive", `--output=${directory}/source.tar`, commit, "core", "effects") === null) {
    throw new Error(`Cannot read the release ${commit} from Git. In a shallow clone, run git fetch --unshallow.`);
  }
  execFileSync("tar", ["-xf", "source.tar"], { cwd: directory, stdio: "pipe" });
  await giveOwnLua(directory);
  const load = (path: string) => import(pathToFileURL(`${directory}/effects/${path}`).href);
  const raft = await load("mod.ts");
  const kv = await load("kv/mod.ts");
  const wire = await load(existsSync(`${directory}/effects/wire`) ? "wire/mod.ts" : "runtime/wire/mod.ts");
  await (await load("kv/lua/mod.ts")).loadLua();
  return { raft, kv, wire, version, isDisguised: false };
}

/** Each release patches fengari's modules when it loads them, so two releases in one process need a copy each. */
async function giveOwnLua(directory: string): Promise<void> {
  await loadLua();
  const [loaded] = Object.keys(createRequire(import.meta.url).cache).filter((path) => /fengari.*lvm\.js$/.test(path));
  cpSync(dirname(loaded), `${directory}/fengari/src`, { recursive: true });
  Deno.writeTextFileSync(`${directory}/fengari/package.json`, '{ "type": "commonjs" }');
  const importer = `${directory}/effects/kv/lua/fengari_modules.ts`;
  Deno.writeTextFileSync(importer, Deno.readTextFileSync(importer).replaceAll('"fengari/', '"../../../fengari/'));
}

/** Overrides for `handler` that make the peers for which `isOld` holds appear to support only `version`. */
export function seeingVersion(
  handler: TransportHandler,
  version: () => number,
  isOld: (id: number) => boolean,
): Pick<TransportHandler, "admit" | "request"> {
  // The text keeps its length, because a request states it.
  const downgrade = (text: string): string =>
    text.replace(/(?<="version":)\d+/, (digits) => String(version()).padStart(digits.length));
  const disguise = (peer: PeerIdentity): PeerIdentity => ({
    ...peer,
    profile: supports(version(), "record") ? peer.profile && downgrade(peer.profile) : undefined,
  });
  return {
    admit: (peer) => handler.admit(isOld(peer.id) ? disguise(peer) : peer),
    // A changed profile arrives in a request.
    request: (from, payload) => {
      const text = textOf(payload);
      const isProfile = isOld(from) && text.includes('"lineage"');
      return handler.request(from, isProfile ? new Uint8Array(Buffer.from(downgrade(text), "latin1")) : payload);
    },
  };
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1");
}
