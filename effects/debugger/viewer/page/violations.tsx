// The safety report of a message log. Each violation and each line of evidence links to its step.
import type { JSX } from "preact";
import type { LogViolation } from "../../../logs/mod.ts";
import { many } from "../../../describe/describe.ts";
import { StepLink } from "./step_panel.tsx";
import { branch } from "./store.ts";

const MAX_REASONS_SHOWN = 3;

export function Violations(): JSX.Element | null {
  const safety = branch.value?.safety ?? null;
  if (safety === null) return null;
  const { report, steps } = safety;
  const total = report.violations.length;
  const placeOf = (file: string, line: number): string => file === report.file ? `Line ${line}` : `${file}:${line}`;
  // A line of another test has no step in this timeline.
  const link = (step: number, place: string) => step > 0 ? <StepLink number={step}>{place}</StepLink> : place;
  const quote = ({ file, line, note, text }: LogViolation["evidence"][number], key?: number): JSX.Element => (
    <p key={key}>
      {link(steps[`${file}:${line}`], placeOf(file, line))}: {note}
      <code>{text}</code>
    </p>
  );
  const inTest = (test: string | undefined): string => test === undefined ? "" : ` in ${test}`;
  const failed = report.tests.filter(({ outcome }) => outcome === "failed" || outcome === "unfinished");
  return (
    <section class={total > 0 ? "safety violated" : "safety"} aria-labelledby="safety" tabIndex={0}>
      <h2 id="safety">{total > 0 ? many(total, "safety violation") : "No violation is provable from this log"}</h2>
      {report.violations.map(({ file, line, rule, section, message, text, evidence, cause, reducer, test }, i) => (
        <details key={`${report.file} ${i}`} open={i === 0}>
          <summary>{placeOf(file, line)}: {rule} ({section}){inTest(test)}</summary>
          {quote({ file, line, text, note: message })}
          {evidence.map(quote)}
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
      {report.hints.map(({ cause, evidence, kind, message, test }, i) => (
        <details key={`${report.file} hint ${i}`} open={total + i === 0}>
          <summary>Hint: {kind}{inTest(test)}</summary>
          <p>{message}</p>
          {evidence.map(quote)}
          {cause === "" ? null : <p>{cause}</p>}
        </details>
      ))}
      {failed.map(({ assertions, line, name, outcome }) => (
        <details key={`${report.file} test ${line}`}>
          <summary>{name} {outcome === "failed" ? outcome : "did not finish"}</summary>
          {assertions.map(({ line, text }) => (
            <p key={line}>
              <code>{text}</code>
            </p>
          ))}
        </details>
      ))}
      <div class="legend">
        <p>
          {report.file}: {many(report.messages, "message")} ({report.format}), {many(report.skippedLines, "line")}{" "}
          skipped.
        </p>
        {report.skippedRules.slice(0, MAX_REASONS_SHOWN).map(({ rules, reason, test }, i) => (
          <p key={i}>Rules skipped{inTest(test)} because {reason}: {rules.join(", ")}.</p>
        ))}
        {report.skippedRules.length > MAX_REASONS_SHOWN ? <p>replay --json lists all skipped rules.</p> : null}
        {report.notes.map((note, i) => <p key={i}>{note}</p>)}
      </div>
    </section>
  );
}

/** Says where the states come from, unless they are the nodes' own. */
export function IllustrationNote(): JSX.Element | null {
  const source = branch.value?.source ?? "reducer";
  if (source === "reducer") return null;
  return (
    <p class="illustration">
      {source === "log"
        ? "Each arrow is a logged message, and a node's state is what its own lines show so far. Send times are estimates."
        : "The states and effects below show what raftfold's reducer would do with these messages. The logged nodes may differ from it and still be correct."}
    </p>
  );
}
