// Lets a replay take the steps of etcd-io/raft and of earlier releases where today's reducer takes better ones. Those
// implementations have four kinds of quirks:
//
// - Stalls: situations without progress, which raftfold shared up to 0.4.0.
// - Trust: etcd acts on some messages that no correct peer sends, and so did raftfold up to 0.8.0.
// - Reads: with a single voter, etcd confirms a read that may be stale, and so did raftfold up to 0.16.0.
// - Silence: by default, etcd does not answer a leader of an older term, or tell a refused candidate of a commit.
//   Up to 0.17.0, raftfold did so only with certain options.
//
// The reducer corrects them for every host, so these are not public options. Only the readers of recordings from those
// implementations set them, because a replay must take exactly the recorded steps. Each quirk implies the later ones.
import type { Options } from "./options.ts";

/** The options of a node that may come from a recording. */
export interface ReplayOptions extends Options {
  /** Whether the node stalls where etcd-io/raft does. Default: false. */
  readonly etcdStalls?: boolean;
  /** Whether the node trusts its peers as far as etcd-io/raft does. Default: false. */
  readonly etcdTrust?: boolean;
  /** Whether a leader confirms every read at once if there is a single voter. Default: false. */
  readonly etcdReads?: boolean;
  /** Whether the node needs options to answer a leader of an older term, and to exchange commits. Default: false. */
  readonly etcdSilence?: boolean;
}

/** Whether the node avoids etcd's stalls, which are listed in docs/reference/reducer.md. */
export function avoidsStalls({ etcdStalls }: ReplayOptions): boolean {
  return etcdStalls !== true;
}

/** Whether the node checks what a peer claims against its own term, log and reads. */
export function checksPeers(options: ReplayOptions): boolean {
  return avoidsStalls(options) && options.etcdTrust !== true;
}

/** Whether a leader needs a current commit index for a read even if there is a single voter. */
export function checksEveryRead(options: ReplayOptions): boolean {
  return checksPeers(options) && options.etcdReads !== true;
}

/** Whether the node tells a leader of an older term the current one, whatever its options. */
export function answersStaleLeaders(options: ReplayOptions): boolean {
  return checksEveryRead(options) && options.etcdSilence !== true;
}

/** The options for replaying a node that had all of etcd's quirks. */
export function withEtcdStalls(options: Options): ReplayOptions {
  return { ...options, etcdStalls: true };
}

/** The options for replaying a node that had etcd's trust, reads and silence. */
export function withEtcdTrust(options: Options): ReplayOptions {
  return { ...options, etcdTrust: true };
}

/** The options for replaying a node that had etcd's reads and silence. */
export function withEtcdReads(options: Options): ReplayOptions {
  return { ...options, etcdReads: true };
}

/** The options for replaying a node that had only etcd's silence. */
export function withEtcdSilence(options: Options): ReplayOptions {
  return { ...options, etcdSilence: true };
}

/** The public options alone. */
export function withoutQuirks(replayed: ReplayOptions): Options {
  const { etcdStalls: _stalls, etcdTrust: _trust, etcdReads: _reads, etcdSilence: _silence, ...options } = replayed;
  return options;
}
