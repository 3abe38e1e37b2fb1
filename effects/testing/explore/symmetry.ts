// Symmetry reduction: states that differ only in node IDs share one canonical state.
//
// A "renaming" is a permutation of the IDs that maps the initial state to itself. The canonical state is the smallest encoding
// (`successor_buffer.ts`) under any renaming. Hosts are compared first, so the rest of a state is permuted only to break a tie.
import type { ConfChange } from "../../../core/conf_change.ts";
import { hostKey } from "./host_key.ts";
import { canonical } from "./canonical.ts";
import type { Ghost } from "./ghost.ts";
import type { Host } from "../../host/pure_host.ts";
import type { Interner } from "./tables.ts";
import { type Permutation, permuteChange, permuteGhost, permuteHost, permuteMessage } from "./permute.ts";
import type { Transitions } from "./transitions.ts";
import { PermutedIdCache } from "./permuted_ids.ts";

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

  /**
   * Canonicalizes the state in place and returns the index of the permutation used. The state is the first `length` words:
   * one for each host, then the history, the budgets, and the messages in flight.
   */
  choose(words: Int32Array, length: number): number {
    const nodes = this.renamings[0].length;
    const best = this.#best;
    const other = this.#other;
    let chosen = 0;
    /** Whether `best` holds the rest of the state under the chosen renaming, and not only its hosts. */
    let isBestComplete = false;
    copyWords(words, best, 0, nodes);
    for (let renaming = 1; renaming < this.renamings.length; renaming++) {
      this.#permuteHosts(renaming, words, other);
      const order = compareWords(other, best, 0, nodes);
      if (order < 0) {
        copyWords(other, best, 0, nodes);
        isBestComplete = false;
        chosen = renaming;
      } else if (order === 0) {
        if (!isBestComplete) this.#permuteRest(chosen, words, length, best);
        isBestComplete = true;
        if (this.#winsTie(renaming, words, length)) chosen = renaming;
      }
    }
    if (chosen === 0) return 0;
    if (!isBestComplete) this.#permuteRest(chosen, words, length, best);
    copyWords(best, words, 0, length);
    return chosen;
  }

  /** Compares the rest of the state under `renaming` with `#best`, which it replaces if it is smaller. */
  #winsTie(renaming: number, words: Int32Array, length: number): boolean {
    const nodes = this.renamings[0].length;
    this.#permuteRest(renaming, words, length, this.#other);
    const isSmaller = compareWords(this.#other, this.#best, nodes, length) < 0;
    if (isSmaller) copyWords(this.#other, this.#best, nodes, length);
    return isSmaller;
  }

  #permuteHosts(renaming: number, words: Int32Array, into: Int32Array): void {
    const names = this.renamings[renaming];
    for (let i = 0; i < names.length; i++) into[names[i] - 1] = this.#hosts.of(renaming, words[i]);
  }

  /** Writes the permuted history, budgets and messages to `into`. An insertion sort restores the order of the messages. */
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

/** A loop, because `set` with `subarray` would allocate for every state. */
function copyWords(source: Int32Array, target: Int32Array, from: number, to: number): void {
  for (let i = from; i < to; i++) target[i] = source[i];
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
