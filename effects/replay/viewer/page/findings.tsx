// The list of findings. Each links to its position in the timeline.
import type { JSX } from "preact";
import { describeFinding } from "../../../runtime/findings/describe_finding.ts";
import { branch, selectedFinding } from "./store.ts";
import { selectFinding } from "./navigation.ts";

export function Findings(): JSX.Element | null {
  const { allClear, findings } = branch.value ?? { allClear: "", findings: [] };
  if (allClear === "" && findings.length === 0) return null;
  return (
    <section class="findings" aria-labelledby="findings">
      <h2 id="findings">What happened</h2>
      {allClear === "" ? null : <p>{allClear}</p>}
      <ol>
        {findings.map((finding, i) => (
          <li key={i}>
            <button
              type="button"
              aria-pressed={finding === selectedFinding.value}
              onClick={() => selectFinding(finding)}
            >
              {describeFinding(finding)}
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}
