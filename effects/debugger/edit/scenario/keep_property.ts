// The first phase of shrinking a long run that violates a property. The run is converted to a scenario (`scenario.ts`), from
// which whole commands and terms can be removed. `shrink` then minimizes the resulting script line by line.
import type { NodeId } from "../../../../core/entry.ts";
import type { Reducer } from "../../../recording/mod.ts";
import type { Tries } from "../../../base/collections/minimize.ts";
import type { RunEvent } from "../run_events.ts";
import { type Script, scriptOfEvents } from "../script.ts";
import { type AnyProperty, PropertyRunner } from "../property.ts";
import { scenarioOf } from "./build_scenario.ts";
import { shrinkScenario } from "./shrink_scenario.ts";
import { type Judge, tryScenario, type Verdict } from "./try_scenario.ts";

/** Returns null if the run does not violate the property when it is played as a scenario. */
export function shortenRun(
  events: () => Iterable<RunEvent>,
  property: AnyProperty,
  reducer: Reducer,
  tries: Tries,
): Script | null {
  const scenario = scenarioOf(events);
  const nodes = scenario.starts.map(({ state }) => state);
  const judge: Judge<Verdict> = (played) => {
    const violating = firstViolation(played, new PropertyRunner(nodes, property()));
    return violating === null ? null : { proof: new Set([violating]), size: played.length, flaws: 0 };
  };
  const first = tryScenario(scenario, { judge, reducer });
  if (first === null) return null;
  const { played } = shrinkScenario(scenario, first, { judge, reducer, tries });
  const script = scriptOfEvents(() => played.flatMap(({ events }) => events));
  return { ...script, nodes };
}

function firstViolation(events: readonly RunEvent[], runner: PropertyRunner): RunEvent | null {
  const stepsSinceStart = new Map<NodeId, number>();
  for (const event of events) {
    if (event.type === "step") {
      const number = (stepsSinceStart.get(event.after.id) ?? 0) + 1;
      stepsSinceStart.set(event.after.id, number);
      if (runner.stepped({ ...event, number }) !== null) return event;
    } else if (event.type === "restart" || event.type === "jump") {
      stepsSinceStart.set(event.state.id, 0);
      if (runner.restarted(event.state) !== null) return event;
    }
  }
  return null;
}
