// The page's entry point: routing by URL fragment, and dropped files.
import { effect } from "@preact/signals";
import { render } from "preact";
import * as E from "fp-ts/lib/Either.js";
import { isPlaygroundLink, parseLink } from "../playground/link.ts";
import { App } from "./app.tsx";
import { goToFragment, syncUrl } from "./links.ts";
import { loadSelected } from "./load_details.ts";
import { openFiles, openSourceOfUrl } from "./open.ts";
import { link, playing, show } from "./playground/store.ts";
import { errorMessage, tab, themeVersion } from "./store.ts";

playing.value = !matchMedia("(prefers-reduced-motion: reduce)").matches;
route();
const root = document.getElementById("app");
if (root !== null) render(<App />, root);

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => themeVersion.value++);
addEventListener("popstate", route);
addEventListener("dragover", (event) => event.preventDefault());
addEventListener("drop", (event) => {
  const files = [...event.dataTransfer?.files ?? []];
  if (files.length === 0) return;
  event.preventDefault();
  void openFiles(files);
});
effect(() => void loadSelected());
effect(syncUrl);

function route(): void {
  const { hash } = location;
  tab.value = isPlaygroundLink(hash) ? "playground" : "replay";
  if (tab.value === "replay") {
    void openSourceOfUrl();
    void goToFragment();
  } else if (hash !== link.value) {
    const run = parseLink(hash);
    if (E.isRight(run)) show(run.right);
    else errorMessage.value = run.left;
  }
}
