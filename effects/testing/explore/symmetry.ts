// Symmetry reduction: states that differ only in node IDs share one canonical state.
//
// A "renaming" is a permutation of the IDs that maps the initial state to itself. The canonical state is the smallest encoding
// (see `space.ts`) under any renaming. Hosts are compared first, so the rest of a state is permuted only to break a tie.
import type { ConfChange } from "../../../core/conf_change.ts";
import { hostKey } from "./host_key.ts";
import { canonical } from "./canonical.ts";
import type { Ghost } from "./ghost.ts";
import type { Host } from "../../host/pure_host.ts";
import type { Interner } from "./tables.ts";
import { type Permutation, permuteChange, permuteGhost, permuteHost, permuteMessage } from "./permute.ts";
import type { Transitions } from "./transitions.ts";

const UNKNOWN = -1;

/** Memoizes the interned ID of each value under each permutation. */
class PermutedIdCache {
  #images = new Int32Array(1024).fill(UNKNOWN);
  readonly #count: number;
  readonly #rename: (renaming: number, number: number) => number;

  constructor(count: number, rename: (renaming: number, number: number) => number) {
    this.#count = count;
    this.#rename = rename;
  }

  of(renaming: number, number: number): number {
    const at = number * this.#count + renaming;
    if (at >= this.#images.length) this.#grow(at);
    const known = this.#images[at];
    if (known !== UNKNOWN) return known;
    const image = this.#rename(renaming, number);
    this.#images[at] = image;
    return image;
  }

  #grow(at: number): void {
    const images = new Int32Array(2 * at).fill(UNKNOWN);
    images.set(this.#images);
    this.#images = images;
  }
}

export class Symmetry {
  /** The permutations that preserve the initial state, starting with the identity. */
  readonly renamings: readonly Permutation[];
  readonly #hosts: PermutedIdCache;
  readonly #messages: PermutedIdCache;
  readonly #ghosts: PermutedIdCache;
  readonly #best = new Int32Array(4096);
  readonly #other = new Int32Array(4096);

  constructor(
    first: readonly Host[],
    alphabet: readonly ConfChange[],
    readonly transitions: Transitions,
    readonly ghosts: Interner<Ghost>,
    { isEnabled }: { readonly isEnabled: boolean },
  ) {
    this.renamings = isEnabled ? symmetriesOf(first, alphabet) : [first.map(({ id }) => id)];
    const { length } = this.renamings;
    this.#hosts = new PermutedIdCache(
      length,
      (renaming, host) => transitions.hostNumber(permuteHost(this.renamings[renaming], transitions.hosts.at(host))),
    );
    this.#messages = new PermutedIdCache(length, (renaming, number) => {
      const input = transitions.inputs.at(number);
      if (input.type !== "deliver") return number;
      return transitions.inputNumber({
        type: "deliver",
        message: permuteMessage(this.renamings[renaming], input.message),
      });
    });
    this.#ghosts = new PermutedIdCache(
      length,
      (renaming, ghost) => ghosts.intern(permuteGhost(this.renamings[renaming], ghosts.at(ghost))),
    );
  }

  /** Canonicalizes the state in place and returns the index of the permutation used. */
  choose(words: Int32Array, length: number): number {
    const { renamings } = this;
    const nodes = renamings[0].length;
    let chosen = 0;
    let isBestComplete = false; // whether `#best` holds more than the hosts
    const best = this.#best;
    for (let i = 0; i < nodes; i++) best[i] = words[i];
    for (let renaming = 1; renaming < renamings.length; renaming++) {
      const names = renamings[renaming];
      const other = this.#other;
      for (let i = 0; i < nodes; i++) other[names[i] - 1] = this.#hosts.of(renaming, words[i]);
      let order = compareWords(other, best, 0, nodes);
      if (order > 0) continue;
      if (order === 0) { // equal hosts, so compare the rest of the state
        if (!isBestComplete) this.#permuteRest(chosen, words, length, best);
        isBestComplete = true;
        this.#permuteRest(renaming, words, length, other);
        order = compareWords(other, best, nodes, length);
        if (order >= 0) continue;
        for (let i = nodes; i < length; i++) best[i] = other[i];
      } else {
        for (let i = 0; i < nodes; i++) best[i] = other[i];
        isBestComplete = false;
      }
      chosen = renaming;
    }
    if (chosen === 0) return 0;
    if (!isBestComplete) this.#permuteRest(chosen, words, length, best);
    for (let i = 0; i < length; i++) words[i] = best[i];
    return chosen;
  }

  // Writes the permuted history, budgets and messages to `into`.
  #permuteRest(renaming: number, words: Int32Array, length: number, into: Int32Array): void {
    const nodes = this.renamings[0].length;
    into[nodes] = this.#ghosts.of(renaming, words[nodes]);
    into[nodes + 1] = words[nodes + 1];
    for (let at = nodes + 2; at < length; at++) {
      const message = this.#messages.of(renaming, words[at]);
      let i = at;
      while (i > nodes + 2 && this.transitions.sortsAfter(into[i - 1], message)) {
        into[i] = into[i - 1];
        i--;
      }
      into[i] = message;
    }
  }
}

function compareWords(a: Int32Array, b: Int32Array, from: number, to: number): number {
  for (let i = from; i < to; i++) if (a[i] !== b[i]) return a[i] - b[i];
  return 0;
}

function symmetriesOf(first: readonly Host[], alphabet: readonly ConfChange[]): readonly Permutation[] {
  const changes = new Set(alphabet.map(canonical));
  const ids = first.map(({ id }) => id);
  const texts = first.map((host) => settingsOf(host) + hostKey(host));
  return permutations(ids).filter((names) =>
    alphabet.every((change) => changes.has(canonical(permuteChange(names, change)))) &&
    first.every((host, i) => settingsOf(host) + hostKey(permuteHost(names, host)) === texts[names[i] - 1])
  );
}

// Options must be compared separately because `hostKey` omits them.
function settingsOf({ node: { options } }: Host): string {
  return JSON.stringify(options);
}

function permutations(ids: readonly number[]): readonly (readonly number[])[] {
  if (ids.length === 0) return [[]];
  return ids.flatMap((id, i) => permutations([...ids.slice(0, i), ...ids.slice(i + 1)]).map((rest) => [id, ...rest]));
}
