// Which inherited options of a program count. Up to 0.5.0, a program whose `cluster` was a plain field ran without some
// of them, and 0.6.0 read more. A process must stay where either release has put it, or it loses its data or its peers.
import * as O from "fp-ts/lib/Option.js";
import { readdirSync, realpathSync } from "node:fs";
import { logDirectory } from "../backup/restored_directory.ts";
import { errorLogger } from "../../base/logging/writers.ts";
import { adaptStorage } from "../node/contract/later_members.ts";
import { mayRead } from "../../base/platform/permissions.ts";
import type { Storage } from "../storage/storage.ts";
import { defaultDirectory, type DiscoveringMemberOptions, type MemberOptions, membersById } from "./member_options.ts";
import { decodeNodeOptions, MEMBER_OPTIONS } from "../node/contract/option_table.ts";
import { CALLBACK } from "../../base/options/common_rows.ts";
import type { OptionTable } from "../../base/options/decode.ts";

type AnyOptions = MemberOptions | DiscoveringMemberOptions;

/** The path of a data directory, or a storage that the program has made. */
type Location = string | Storage;

/** The options that decide who a store is, where it keeps its data, and how its peers reach it. */
const PLACEMENT_OPTIONS = ["id", "address", "dataDir", "join", "listen", "storage", "tls", "transport"] as const;

/** The decoded options of `replicate` as a plain object. */
export function storeOptions<Options extends AnyOptions>(given: Options): Options {
  const own = { ...given };
  const options = decodeNodeOptions(given, { ...MEMBER_OPTIONS, migrate: CALLBACK });
  if (own.cluster === undefined || (own.id !== options.id && usesInheritedPlacement(own, options))) return options;
  for (const name of PLACEMENT_OPTIONS.filter((name) => name in options && !(name in own))) ignore(options, name);
  return options;
}

/** The decoded options of `runOnLeader` as a plain object. */
export function jobOptions<Options extends AnyOptions>(given: Options): Options {
  const own = { ...given };
  const options = decodeNodeOptions(given, MEMBER_OPTIONS satisfies OptionTable<DiscoveringMemberOptions>);
  if (own.cluster === undefined || own.id === options.id || hasNodeId(options) || !mayOmitId(options)) return options;
  // The `id` is the program's own. 0.5.0 used it only in the name of the default directory.
  const former = locationOf("job", options);
  ignore(options, "id");
  return typeof former === "string" && holdsLog(former) ? { ...options, dataDir: former } : options;
}

/** With an inherited `id`, 0.5.0 placed a store by its `own` options, and 0.6.0 by `all` of them. */
function usesInheritedPlacement(own: AnyOptions, all: AnyOptions): boolean {
  if (!mayOmitId(own)) return true;
  if (!hasNodeId(all)) return false;
  if (own.storage === undefined && !mayRead(own.dataDir ?? "raftfold-data")) return true;
  const older = locationOf("store", own);
  const newer = locationOf("store", all);
  if (canonical(older) === canonical(newer) || !holdsLog(older)) return true;
  if (!holdsLog(newer)) return false;
  (all.logger ?? errorLogger).log(
    "error",
    "A second directory holds data of this store, from a release that ignored inherited options. It is not used. " +
      "To return to it, remove `id` and make it the `dataDir` in every process. Otherwise move it aside.",
    { unused: `${older}`, used: typeof newer === "string" ? newer : "the `storage` option" },
  );
  return true;
}

function hasNodeId({ id }: AnyOptions): boolean {
  return Number.isSafeInteger(id) && Number(id) > 0;
}

function mayOmitId({ address, listen, storage, transport }: AnyOptions): boolean {
  return typeof (listen ?? address) === "string" || (storage !== undefined && transport !== undefined);
}

function locationOf(kind: "job" | "store", { address, cluster, dataDir, id, listen, storage }: AnyOptions): Location {
  return storage ?? dataDir ?? defaultDirectory(kind, id, membersById(cluster), address ?? listen);
}

function canonical(location: Location): Location {
  if (typeof location !== "string" || !mayRead(".")) return location;
  return O.toUndefined(O.tryCatch(() => realpathSync(location))) ?? location;
}

/** Segments that are corrupt or set aside count too, because their process is still to rejoin from there. */
function holdsLog(location: Location): boolean {
  if (typeof location === "string") {
    const names = O.tryCatch(() => readdirSync(logDirectory(location)));
    return O.isSome(names) && names.value.some((name) => /^log-\d+\.seg/.test(name));
  }
  const identity = adaptStorage(location).peekIdentity?.();
  return identity === undefined || O.isSome(identity);
}

function ignore(options: AnyOptions, name: string): void {
  const message = `The option \`${name}\` is ignored, because it is inherited. To use it, make it a plain field.`;
  (options.logger ?? errorLogger).log("error", message);
  Reflect.deleteProperty(options, name);
}
