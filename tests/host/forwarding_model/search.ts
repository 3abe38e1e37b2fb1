// Visits every state of the model in world.ts within some bounds, breadth first, so that a failure has a shortest trace.
import { assert } from "@std/assert";
import { type Fault, SENDER, World } from "./world.ts";

export interface Bounds {
  /** The sender's calls, in order: batches of this many commands, and reads. */
  readonly calls: readonly (number | "read")[];
  /** The nodes that may lead term 2. */
  readonly successors: readonly number[];
  /** Each may happen once, at any time. */
  readonly faults: readonly Fault[];
}

type Action = readonly [name: unknown, run: (world: World) => void, fault?: Fault];
type Trace = { readonly name: unknown; readonly before: Trace } | null;

/** Returns the number of states, or throws with the actions that lead to a violation. */
export function search(bounds: Bounds): number {
  const keys = new Keys();
  const visited = new Set<string>();
  const ending = new Set<string>();
  for (let level: (readonly [World, Trace])[] = [[World.initial(), null]]; level.length > 0;) {
    const next: typeof level = [];
    for (const [world, before] of level) {
      for (const [name, run, fault] of actionsOf(world, bounds)) {
        if (fault !== undefined && (!bounds.faults.includes(fault) || world.injected.includes(fault))) continue;
        const after = world.copy();
        if (fault !== undefined) after.injected = [...world.injected, fault].sort();
        try {
          run(after);
          if (after.network !== world.network) after.network = keys.distinct(after.network);
          const key = keys.ofWorld(after);
          if (visited.has(key)) continue;
          visited.add(key);
          after.checkLog();
          checkRequestsEnd(after.copy(), keys, ending);
        } catch (cause) {
          throw new Error(`${cause}, after:${describe({ name, before })}`, { cause });
        }
        next.push([after, { name, before }]);
      }
    }
    level = next;
  }
  return visited.size;
}

function* actionsOf(now: World, { calls, successors }: Bounds): Generator<Action> {
  const size = calls[now.callCount];
  if (size !== undefined) yield [["call", size], (world) => world.call(size)];
  for (const call of now.calls) yield [["time out", call.ticket], (world) => world.timeOut(call), "timeout"];
  for (const message of now.network) {
    yield [message, (world) => world.deliver(message)];
    if (message.type === "ProposeBatch") {
      yield [["at a full leader", message], (world) => world.deliver(message, true), "refusal"];
    }
  }
  for (const id of [1, 3]) if (now.servers[id]?.confirming) yield [["confirm", id], (world) => world.confirm(id)];
  if (now.mayApply()) {
    yield ["apply", (world) => world.apply(false)];
    yield ["apply in a snapshot", (world) => world.apply(true), "snapshot"];
  }
  // A node that restarts no longer leads, and the model has no third term.
  if (!now.leaders.includes(SENDER)) yield ["restart", (world) => world.restart(), "restart"];
  yield ["another client writes", (world) => world.commitOther(false), "otherWrite"];
  yield ["remove the sender", (world) => world.commitOther(true), "removal"];
  if (now.leaders.length === 1) {
    for (const id of successors.filter((id) => id !== SENDER || now.isMemberAt(now.commit))) {
      for (let kept = now.commit; kept <= now.log.length; kept++) {
        yield [["elect", id, kept], (world) => world.elect(id, kept)];
        yield [["elect without the option", id, kept], (world) => world.elect(id, kept), "noOffer"];
      }
    }
  } else {
    if (now.term === 1) yield ["hear the new leader", (world) => world.hear()];
    if (now.servers[1].term === 1) yield ["step down", (world) => world.setRole(1, false)];
  }
}

/** Everything in flight is lost, and from then on nothing fails. Every request must then end without its timeout. */
function checkRequestsEnd(world: World, keys: Keys, ending: Set<string>): void {
  world.network = [];
  const key = keys.ofWorld(world);
  if (ending.has(key)) return;
  ending.add(key);
  if (world.term < world.leaders.length) world.hear();
  for (let round = 0; world.calls.length > 0; round++) {
    assert(round < 20, "every request ends: one still waits in a healthy cluster");
    world.tick();
    const { network } = world;
    world.network = [];
    for (const message of network) world.deliver(message);
    for (const id of Object.keys(world.servers)) world.confirm(Number(id));
    while (world.mayApply()) world.apply(false);
    world.checkLog();
  }
}

function describe(trace: Trace): string {
  return trace === null ? "" : `${describe(trace.before)}\n  ${JSON.stringify(trace.name)}`;
}

/** Numbers immutable values by their contents. States share most of their fields, so each is converted to text only once. */
class Keys {
  readonly #byText = new Map<string, number>();
  readonly #byIdentity = new WeakMap<object, number>();

  ofWorld(world: World): string {
    return Object.values(world).map((field) => typeof field === "object" ? this.#of(field) : field).join();
  }

  /** The same values, without repetitions and in a fixed order. */
  distinct<A extends object>(values: readonly A[]): readonly A[] {
    const byKey = new Map(values.map((value) => [this.#of(value), value]));
    return [...byKey].sort(([a], [b]) => a - b).map(([, value]) => value);
  }

  #of(value: object): number {
    const known = this.#byIdentity.get(value);
    if (known !== undefined) return known;
    const text = JSON.stringify(
      Array.isArray(value) ? value.map((item) => typeof item === "object" ? this.#of(item) : item) : value,
    );
    const key = this.#byText.get(text) ?? this.#byText.size;
    this.#byText.set(text, key);
    this.#byIdentity.set(value, key);
    return key;
  }
}
