// The playground's actions as text in a link, such as `tick:12,crash:1,propose:2:x%3D1`.
//
// Commas separate the actions, and colons the name and the arguments of each. `tick:N` stands for N ticks.
import { many } from "../../../describe/describe.ts";
import { type Action, reportClosed } from "./action.ts";
import { MAX_ACTIONS, MAX_COMMAND_CHARS } from "./run.ts";

/** How much of an invalid word an error shows. */
const MAX_QUOTED_CHARS = 30;

export function formatActions(actions: readonly Action[]): string {
  const words: string[] = [];
  let ticks = 0;
  for (const action of actions) {
    ticks = action[0] === "tick" ? ticks + 1 : 0;
    if (ticks > 1) words[words.length - 1] = `tick:${ticks}`;
    else words.push(formatAction(action));
  }
  return words.join(",");
}

export function formatAction(action: Action): string {
  switch (action[0]) {
    case "propose": {
      const [, command, node] = action;
      return `propose:${node}:${encodeURIComponent(command.toWellFormed())}`;
    }
    case "step": {
      const [, node, { peer }] = action;
      return `close:${node}:${peer}`;
    }
    case "deliver":
    case "drop": {
      // 0 stands for a field that the filter omits.
      const [name, { from = 0, id = 0, to = 0 }] = action;
      return [name, id, from, to].join(":");
    }
    default:
      return action.join(":");
  }
}

/** Throws if the text is invalid, or has more than `maxCount` actions. */
export function parseActions(text: string, maxCount: number = MAX_ACTIONS): readonly Action[] {
  if (text === "") return [];
  const actions: Action[] = [];
  for (const word of text.split(",")) {
    const isRepeated = word.startsWith("tick:");
    const count = isRepeated ? parseNumber(word.slice("tick:".length)) : 1;
    if (actions.length + count > maxCount) throw new Error(`a run has more than ${many(MAX_ACTIONS, "step")}`);
    const action: Action = isRepeated ? ["tick"] : parseAction(word);
    for (let i = 0; i < count; i++) actions.push(action);
  }
  return actions;
}

function parseAction(word: string): Action {
  const [name, ...args] = word.split(":");
  if (name === "propose" && args.length === 2) return parseProposal(args[0], args[1]);
  const action = buildAction(name, args.map(parseNumber));
  if (action === null) throw new Error(`“${word.slice(0, MAX_QUOTED_CHARS)}” is not an action`);
  return action;
}

function parseProposal(node: string, encoded: string): Action {
  const command = decodeURIComponent(encoded);
  if (command.trim() === "" || command.length > MAX_COMMAND_CHARS) {
    throw new Error(`a command must have 1 to ${MAX_COMMAND_CHARS} characters`);
  }
  return ["propose", command, parseNumber(node)];
}

/** Returns null if the name is unknown, or if the numbers do not fit it. */
function buildAction(name: string, numbers: readonly number[]): Action | null {
  const [node, peer] = numbers;
  const isPair = numbers.length === 2 && node !== peer;
  switch (name) {
    case "tick":
    case "heal":
      return numbers.length === 0 ? [name] : null;
    case "campaign":
    case "crash":
    case "restart":
      return numbers.length === 1 ? [name, node] : null;
    case "connect":
    case "disconnect":
      return isPair ? [name, node, peer] : null;
    case "close":
      return isPair ? reportClosed(node, peer) : null;
    case "partition":
      return numbers.length > 0 && new Set(numbers).size === numbers.length ? [name, ...numbers] : null;
    case "deliver":
    case "drop":
      return numbers.length === 3 ? [name, filterOf(numbers)] : null;
    default:
      return null;
  }
}

/** The messages that an action applies to. 0 stands for a field that the filter omits. */
function filterOf([id, from, to]: readonly number[]): { from?: number; to?: number; id?: number } {
  return Object.fromEntries(Object.entries({ from, to, id }).filter(([, value]) => value > 0));
}

export function parseNumber(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new Error(`expected a number, got “${text.slice(0, MAX_QUOTED_CHARS)}”`);
}
