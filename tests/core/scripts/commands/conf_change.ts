// Parses configuration changes: `add 4 remove 1 explicit`, `learner 5`, `update 2`, `leave`.
import { NO_BYTES } from "../../../../core/entry.ts";
import type { Change, ChangeType, ConfChange, Transition } from "../../../../core/mod.ts";
import type { Arguments } from "./arguments.ts";

const CHANGES: ReadonlyMap<string, ChangeType> = new Map([
  ["add", "addNode"],
  ["remove", "removeNode"],
  ["update", "updateNode"],
  ["learner", "addLearnerNode"],
]);

const TRANSITIONS: ReadonlyMap<string, Transition> = new Map([
  ["implicit", "jointImplicit"],
  ["explicit", "jointExplicit"],
]);

/** Parses the remaining words as a configuration change. */
export function readConfChange(args: Arguments): ConfChange {
  const changes: Change[] = [];
  let transition: Transition = "auto";
  while (args.hasMore) {
    const word = args.word();
    const type = CHANGES.get(word);
    if (type !== undefined) changes.push({ type, id: args.number() });
    else if (word !== "leave") transition = transitionOf(word);
  }
  return { transition, changes, context: NO_BYTES };
}

function transitionOf(word: string): Transition {
  const transition = TRANSITIONS.get(word);
  if (transition === undefined) throw new Error(`Unknown configuration change "${word}".`);
  return transition;
}
