/**
 * The safety report of a message log. Each violation and each line of evidence links to its step.
 *
 * @module
 */
import type { JSX } from "preact";
import { many } from "../../timeline/describe.ts";
import { StepLink } from "./step_panel.tsx";
import { branch } from "./store.ts";

export function Violations(): JSX.Element | null {
  const safety = branch.value?.safety ?? null;
  if (safety === null) return null;
  const { report, steps } = safety;
  const total = report.violations.length;
  const link = (line: number): JSX.Element => <StepLink number={steps[line]}>Line {line}</StepLink>;
  return (
    <section class={total > 0 ? "safety violated" : "safety"} aria-labelledby="safety" tabIndex={0}>
      <h2 id="safety">{total > 0 ? many(total, "safety violation") : "No violation is provable from this log"}</h2>
      {report.violations.map(({ line, rule, section, message, text, evidence, cause, reducer }, i) => (
        <details key={`${report.file} ${i}`} open={i === 0}>
          <summary>Line {line}: {rule} ({section})</summary>
          <p>
            {link(line)}: {message}
            <code>{text}</code>
          </p>
          {evidence.map(({ line, note, text }, i) => (
            <p key={i}>
              {link(line)}: {note}
              <code>{text}</code>
            </p>
          ))}
          <p>
            <b>Usual cause:</b> {cause}
          </p>
          {reducer === undefined ? null : (
            <p>
              <b>With the reducer:</b> {reducer}
            </p>
          )}
        </details>
      ))}
      <div class="legend">
        <p>
          {report.file}: {many(report.messages, "message")} ({report.format}), {many(report.skippedLines, "line")}{" "}
          skipped.
        </p>
        {report.skippedRules.map(({ rules, reason }, i) => (
          <p key={i}>Rules skipped because {reason}: {rules.join(", ")}.</p>
        ))}
        {report.notes.map((note, i) => <p key={i}>{note}</p>)}
      </div>
    </section>
  );
}

/** Warns that the states shown for another implementation's log are only an illustration. */
export function IllustrationNote(): JSX.Element | null {
  if (!branch.value?.safety?.report.isIllustration) return null;
  return (
    <p class="illustration">
      The states and effects below show what raftfold's reducer would do with these messages. The logged nodes may
      differ from it and still be correct.
    </p>
  );
}
