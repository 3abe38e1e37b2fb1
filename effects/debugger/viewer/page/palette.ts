// Reads the theme's colours from the style sheet, for drawing on canvases. Shapes and dashes carry the same
// information, so nothing depends on colour alone.

/** Colours for drawing. */
export interface Palette {
  /** The page background. */
  readonly paper: string;
  /** The panel background. */
  readonly raised: string;
  readonly ink: string;
  /** Secondary text and arrows. */
  readonly faint: string;
  /** Borders and grid lines. */
  readonly rule: string;
  /** By role: follower, pre-candidate, candidate, leader. */
  readonly roles: readonly [string, string, string, string];
  /** Losses and errors. */
  readonly bad: string;
  readonly late: string;
  readonly commit: string;
  /** The selected step and its messages. */
  readonly mark: string;
  /** Findings. */
  readonly found: string;
}

/** Reads the current colours. This is slow, so callers cache the result. */
export function currentPalette(): Palette {
  const style = getComputedStyle(document.documentElement);
  const of = (name: string): string => style.getPropertyValue(`--${name}`).trim();
  return {
    paper: of("paper"),
    raised: of("raised"),
    ink: of("ink"),
    faint: of("faint"),
    rule: of("rule"),
    roles: [of("follower"), of("pre-candidate"), of("candidate"), of("leader")],
    bad: of("bad"),
    late: of("late"),
    commit: of("commit"),
    mark: of("mark"),
    found: of("found"),
  };
}
