// The login of this browser: one token that all its tabs share. It is never part of an address.
import { signal } from "@preact/signals";
import type { Login } from "./openapi";
import { kRoot } from "./root";

/** A proxy may serve several daemons on one site, and each has its own logins. */
const kStorageKey = `grapevine.token${kRoot}`;

export type Session = Pick<Login, "token" | "scopes">;

function stored(): Session | null {
  try {
    return JSON.parse(localStorage.getItem(kStorageKey) ?? "null") as Session | null;
  } catch {
    return null; // Not written by this page, or there is no browser.
  }
}

export const session = signal<Session | null>(stored());
/** Why there is no login; empty if there is nothing to report. */
export const loginProblem = signal("");

export function keepSession({ token, scopes }: Session): void {
  session.value = { token, scopes };
  loginProblem.value = "";
  localStorage.setItem(kStorageKey, JSON.stringify(session.value));
}

/** Removes the token from all tabs. The login form of this tab shows the reason. */
export function forgetSession(reason: string): void {
  session.value = null;
  loginProblem.value = reason;
  localStorage.removeItem(kStorageKey);
}

/** Logs this tab in and out when another tab does. */
export function followOtherTabs(): void {
  window.addEventListener("storage", () => {
    const next = stored();
    if (next?.token === session.value?.token) return;
    session.value = next;
    loginProblem.value = next === null ? "The login has ended in another tab." : "";
  });
}

/** Whether to offer an action. The daemon checks every request again. */
export function may(scope: "read" | "publish" | "admin"): boolean {
  const scopes = session.value?.scopes ?? [];
  return scopes.includes(scope) || scopes.includes("admin");
}
