// The safety report of a message log. Each violation and each line of evidence links to its step.
import type { JSX } from "preact";
import type { LogViolation } from "../../../logs/mod.ts";
import { many } from "../../../describe/describe.ts";
import { StepLink } from "./step_panel.tsx";
import { branch } from "./store.ts";
import type { Branch } from "../protocol.ts";

const MAX_REASONS_SHOWN = 3;

type Safety = NonNullable<Branch["safety"]>;
type Report = Safety["report"];

export function Violations(): JSX.Element | null {
  const safety = branch.value?.safety ?? null;
  if (safety === null) return null;
  const { file, hints, tests, violations } = safety.report;
  const total = violations.length;
  const failed = tests.filter(({ outcome }) => outcome === "failed" || outcome === "unfinished");
  // The first violation is open, or else the first hint.
  return (
    <section class={total > 0 ? "safety violated" : "safety"} aria-labelledby="safety" tabIndex={0}>
      <h2 id="safety">{total > 0 ? many(total, "safety violation") : "No violation is provable from this log"}</h2>
      {violations.map((violation, i) => (
        <Violation key={`${file} ${i}`} safety={safety} violation={violation} isOpen={i === 0} />
      ))}
      {hints.map((hint, i) => (
        <Hint key={`${file} hint ${i}`} safety={safety} hint={hint} isOpen={total === 0 && i === 0} />
      ))}
      {failed.map((test) => <FailedTest key={`${file} test ${test.line}`} test={test} />)}
      <Coverage report={safety.report} />
    </section>
  );
}

function Violation(
  { isOpen, safety, violation }: { isOpen: boolean; safety: Safety; violation: Report["violations"][number] },
): JSX.Element {
  const { file, line, rule, section, message, text, evidence, cause, reducer, test } = violation;
  return (
    <details open={isOpen}>
      <summary>{placeOf(safety.report, file, line)}: {rule} ({section}){inTest(test)}</summary>
      <Quote safety={safety} quoted={{ file, line, text, note: message }} />
      {evidence.map((quoted, i) => <Quote key={i} safety={safety} quoted={quoted} />)}
      <p>
        <b>Usual cause:</b> {cause}
      </p>
      {reducer === undefined ? null : (
        <p>
          <b>With the reducer:</b> {reducer}
        </p>
      )}
    </details>
  );
}

function Hint(
  { hint, isOpen, safety }: { hint: Report["hints"][number]; isOpen: boolean; safety: Safety },
): JSX.Element {
  const { cause, evidence, kind, message, test } = hint;
  return (
    <details open={isOpen}>
      <summary>Hint: {kind}{inTest(test)}</summary>
      <p>{message}</p>
      {evidence.map((quoted, i) => <Quote key={i} safety={safety} quoted={quoted} />)}
      {cause === "" ? null : <p>{cause}</p>}
    </details>
  );
}

function FailedTest({ test: { assertions, name, outcome } }: { test: Report["tests"][number] }): JSX.Element {
  return (
    <details>
      <summary>{name} {outcome === "failed" ? outcome : "did not finish"}</summary>
      {assertions.map(({ line, text }) => (
        <p key={line}>
          <code>{text}</code>
        </p>
      ))}
    </details>
  );
}

/** Says how much of the log was read, and which rules could not be checked. */
function Coverage({ report }: { report: Report }): JSX.Element {
  return (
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
  );
}

function Quote({ quoted, safety }: { quoted: LogViolation["evidence"][number]; safety: Safety }): JSX.Element {
  const { file, line, note, text } = quoted;
  const step = safety.steps[`${file}:${line}`];
  const place = placeOf(safety.report, file, line);
  // A line of another test has no step in this timeline.
  return (
    <p>
      {step > 0 ? <StepLink number={step}>{place}</StepLink> : place}: {note}
      <code>{text}</code>
    </p>
  );
}

function placeOf(report: Report, file: string, line: number): string {
  return file === report.file ? `Line ${line}` : `${file}:${line}`;
}

function inTest(test: string | undefined): string {
  return test === undefined ? "" : ` in ${test}`;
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
