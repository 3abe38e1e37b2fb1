/** Parsing times from the command line and from log lines. */
import { assertEquals } from "@std/assert";
import { matchingRanges, parseTimes } from "../../../effects/debugger/explain/parse_time.ts";

const EXTENT = { from: Date.parse("2026-12-18T00:46:05Z"), to: Date.parse("2026-12-18T00:46:25Z") };

/** The start and precision of the first time in `text`. */
function firstTimeIn(text: string): readonly (string | number)[] {
  const [time] = parseTimes(text);
  const ranges = time === undefined ? [] : matchingRanges(time, EXTENT);
  return ranges.flatMap(({ from, to }) => [new Date(from).toISOString().slice(11, 23), to - from + 1]);
}

Deno.test("common time formats are parsed", () => {
  const cases: readonly (readonly [string, string, number])[] = [
    ["00:46", "00:46:00.000", 60_000],
    ["0:46", "00:46:00.000", 60_000],
    ["00:46Z", "00:46:00.000", 60_000],
    ["00:46:18", "00:46:18.000", 1000],
    ["00:46:18.4", "00:46:18.400", 100],
    ["00:46:18,147", "00:46:18.147", 1],
    ["00:46:18.147293", "00:46:18.147", 1],
    ["01:46:18 +0100", "00:46:18.000", 1000],
    ["2026-12-18", "00:00:00.000", 86_400_000],
    ["2026-12-18T00:46Z", "00:46:00.000", 60_000],
    ["2026-12-17T19:46:18-05:00", "00:46:18.000", 1000],
    ["2026-12-18 00:46:18,147 ERROR [main] SET k41", "00:46:18.147", 1],
    ["2026/12/18 00:46:18 upstream timed out", "00:46:18.000", 1000],
    ['10.0.0.9 - - [18/Dec/2026:01:46:18 +0100] "PUT /kv/a"', "00:46:18.000", 1000],
    ["Dec 18 00:46:18 host app[812]: timeout", "00:46:18.000", 1000],
    ["Fri, 18 Dec 2026 00:46:18 GMT", "00:46:18.000", 1000],
    ['{"time":"2026-12-18T00:46:16.163Z","level":"warn"}', "00:46:16.163", 1],
    ["at 10:20, 2026-12-18T00:46:18Z", "00:46:18.000", 1000], // the time with a date wins
    [`${EXTENT.from}`, "00:46:05.000", 1],
    [`{"ts":${EXTENT.from / 1000}.25}`, "00:46:05.250", 1],
  ];
  for (const [text, from, length] of cases) assertEquals(firstTimeIn(text), [from, length], text);
});

Deno.test("invalid and out-of-range times match nothing in the recordings", () => {
  for (
    const text of [
      "",
      "k41",
      "127.0.0.1:6380",
      "step 2:12",
      "after 1507 ms",
      "25:10",
      "00:60",
      "2025-12-18T00:46Z",
      "2026-12-19",
      "05:46",
    ]
  ) {
    assertEquals(firstTimeIn(text), [], text);
  }
});

Deno.test("a time without a date matches once per recorded day", () => {
  const extent = { from: Date.parse("2026-12-30T12:00Z"), to: Date.parse("2027-01-02T12:00Z") };
  const days = (text: string): readonly string[] =>
    matchingRanges(parseTimes(text)[0], extent).map(({ from }) => new Date(from).toISOString().slice(0, 10));
  assertEquals(days("00:46"), ["2026-12-31", "2027-01-01", "2027-01-02"]);
  assertEquals(days("Jan 1 00:46:00"), ["2027-01-01"]);
  assertEquals(days("23:46-02:00"), ["2026-12-31", "2027-01-01", "2027-01-02"]);
});
