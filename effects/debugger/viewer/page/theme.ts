// The light or dark theme. It follows the system until the user chooses one, and that choice survives a reload.
import { themeVersion } from "./store.ts";

const STORAGE_KEY = "raftfold-theme";
const PREFERS_DARK = "(prefers-color-scheme: dark)";

export function restoreTheme(): void {
  matchMedia(PREFERS_DARK).addEventListener("change", () => themeVersion.value++);
  withStorage((storage) => {
    const theme = storage.getItem(STORAGE_KEY);
    if (theme !== null) document.documentElement.dataset.theme = theme;
  });
}

export function toggleTheme(): void {
  const { dataset } = document.documentElement;
  const isDark = dataset.theme === undefined ? matchMedia(PREFERS_DARK).matches : dataset.theme === "dark";
  const theme = isDark ? "light" : "dark";
  dataset.theme = theme;
  themeVersion.value++;
  withStorage((storage) => storage.setItem(STORAGE_KEY, theme));
}

function withStorage(use: (storage: Storage) => void): void {
  try {
    use(localStorage);
  } catch {
    // A browser that blocks cookies also blocks this storage. The choice then lasts until the next reload.
  }
}
