// Shortens a long run that violates a property, before `shrink` minimizes its literal script.
import type { NodeId } from "../../../../core/entry.ts";
import type { Reducer } from "../../../recording/mod.ts";
import type { Tries } from "../../../base/collections/minimize.ts";
import type { RunEvent } from "../run_events.ts";
import { type Script, scriptOfEvents } from "../script.ts";
import { type AnyProperty, PropertyRunner } from "../property.ts";
import { scenarioOf } from "./scenario.ts";
import { type Judge, shrinkScenario, tryScenario, type Verdict } from "./shrink_scenario.ts";

/** Returns null if the run does not violate the property when it is played as a scenario. */
export function shortenRun(
  events: () => Iterable<RunEvent>,
  property: AnyProperty,
  reducer: Reducer,
  tries: Tries,
): Script | null {
  const scenario = scenarioOf(events);
  const judge: Judge<Verdict> = (played) => {
    const runner = new PropertyRunner(scenario.starts.map(({ state }) => state), property());
    const numbers = new Map<NodeId, number>();
    const violating = played.find((event) => {
      if (event.type === "applied" || event.type === "start") return false;
      const { id } = event.type === "step" ? event.after : event.state;
      const number = event.type === "step" ? (numbers.get(id) ?? 0) + 1 : 0;
      numbers.set(id, number);
      return (event.type === "step" ? runner.stepped({ ...event, number }) : runner.restarted(event.state)) !== null;
    });
    return violating === undefined ? null : { proof: new Set([violating]), size: played.length, flaws: 0 };
  };
  const first = tryScenario(scenario, { judge, reducer });
  if (first === null) return null;
  const { played } = shrinkScenario(scenario, first, { judge, reducer, tries });
  const script = scriptOfEvents(() => played.flatMap(({ events }) => events));
  return { ...script, nodes: scenario.starts.map(({ state }) => state) };
}
