// Accessibility checks with axe.
import type { Page } from "playwright-core";

/** The page's accessibility violations. */
export async function findings(page: Page): Promise<readonly string[]> {
  const { default: { source } } = await import("axe-core");
  // The content security policy forbids a script tag, so evaluate the source directly.
  await page.evaluate(source);
  const { violations } = await page.evaluate("axe.run()") as Results;
  return violations.flatMap(({ help, nodes }) => nodes.map(({ html }) => `${help}: ${html.slice(0, 120)}`));
}

interface Results {
  readonly violations: readonly { readonly help: string; readonly nodes: readonly { readonly html: string }[] }[];
}
