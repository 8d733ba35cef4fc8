import { Store, useStore } from "../api/store";

type Theme = "light" | "dark";

const storageKey = "holdfast.theme";
const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const systemTheme = (): Theme => (prefersDark.matches ? "dark" : "light");
const theme = new Store<Theme>("light");

function apply(): void {
  const chosen = localStorage.getItem(storageKey);
  const current = chosen === "light" || chosen === "dark" ? chosen : systemTheme();
  document.documentElement.dataset.theme = current;
  theme.set(current);
}

prefersDark.addEventListener("change", apply);
addEventListener("storage", apply);
apply();

export function useTheme(): Theme {
  return useStore(theme);
}

/** Switching to the system's theme makes the console follow the system again. */
export function toggleTheme(): void {
  const next = theme.value === "dark" ? "light" : "dark";
  if (next === systemTheme()) localStorage.removeItem(storageKey);
  else localStorage.setItem(storageKey, next);
  apply();
}
