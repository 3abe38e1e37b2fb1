// Keeps a node that lacks the next release from carrying out that release's commands under the old rules.
//
// Validators let unknown fields pass, so the old codec accepts such a command. The members with the release therefore declare the
// names of their commands' fields. Other unknown fields still pass, as they do before and after the rollout.
import { type Codec, typeOfCodec } from "../../../machine/codec.ts";
import { nodeList } from "../../../machine/marks/describe_refusal.ts";
import { declaredNames } from "../../../machine/versions/known_fields.ts";
import { hasUnknownField } from "../../../machine/versions/new_commands.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { NodeContext } from "../state/engine.ts";

export interface NextFieldsParts extends Pick<NodeContext, "engine" | "settings"> {
  readonly cluster: Pick<PeerAdmission, "machineOf" | "versionsOf">;
}

/** The names travel in each handshake. */
const MAX_NAMES_LENGTH = 4_000;

/** Undefined if they are unknown or too many, so that any field may be one. */
export function fieldNamesOf(codec: Codec<unknown>): readonly string[] | undefined {
  const type = typeOfCodec(codec);
  const names = type && declaredNames(type);
  return names !== null && JSON.stringify(names).length <= MAX_NAMES_LENGTH ? names : undefined;
}

/** Returns null unless the command has a field that `codec` does not know, and that a member's later release may know. */
export function whyForNextRelease(parts: NextFieldsParts, codec: Codec<unknown>, command: unknown): string | null {
  const { cluster, engine: { node }, settings } = parts;
  const ahead = node.configuration.members.filter((id) =>
    cluster.machineOf(id) !== undefined && (cluster.versionsOf(id)?.appVersion ?? 0) > settings.appVersion
  );
  const isAwaited = (name: string): boolean =>
    ahead.some((id) => cluster.machineOf(id)?.fields?.includes(name) ?? true);
  if (ahead.length === 0 || !hasUnknownField(command, codec, isAwaited)) return null;
  return "The command has a field that this node's release does not know. " +
    `A later one runs on ${nodeList(ahead)}, so try again after the switch.`;
}
