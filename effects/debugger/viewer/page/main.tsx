// The page's entry point: routing by URL fragment, and dropped files.
import { effect } from "@preact/signals";
import { render } from "preact";
import { isPlaygroundLink } from "../playground/link.ts";
import { App } from "./app.tsx";
import { fragmentOf } from "./history.ts";
import { syncUrl } from "./links.ts";
import { loadSelected } from "./load_details.ts";
import { openFiles, openUrl } from "./open.ts";
import { openLink, playing } from "./playground/store.ts";
import { tab } from "./store.ts";
import { restoreTheme } from "./theme.ts";

restoreTheme();
playing.value = !matchMedia("(prefers-reduced-motion: reduce)").matches;
// After a reload of the Replay tab, only the history has the playground's runs.
if (!isPlaygroundLink(location.hash) && fragmentOf("playground") !== "") openLink(fragmentOf("playground"));
route();
const root = document.getElementById("app");
if (root !== null) render(<App />, root);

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
  tab.value = isPlaygroundLink(location.hash) ? "playground" : "replay";
  if (tab.value === "replay") void openUrl();
  else openLink(location.hash);
}
