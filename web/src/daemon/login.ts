// Logging in with a link or a token, and logging out.
import { signal } from "@preact/signals";
import { asMessage, Problem, request } from "./client";
import type { Login, LoginOffer } from "./openapi";
import { forgetSession, keepSession, loginProblem } from "./session";

/** True while the daemon checks a one-time code. */
export const isLoggingIn = signal(false);

async function redeem(code: string): Promise<void> {
  keepSession(await request<Login>("POST", "/v1/logins/redeem", { body: { code }, token: "" }));
}

/**
 * Logs in with the code of `#login=CODE` or `#login=CODE&to=/ROUTE`, and removes it from the
 * address first. Without a route, the tab returns to `before`, the hash that it showed last. A link
 * that fails does not end an existing login.
 */
export async function logInByAddress(before: string): Promise<void> {
  const [, code, target] = /^#login=([A-Za-z0-9_.-]{1,256})(?:&to=(\/.*))?$/.exec(location.hash) ?? [];
  if (code === undefined) return;
  history.replaceState(null, "", `${location.pathname}${location.search}${target === undefined ? before : `#${target}`}`);
  window.dispatchEvent(new HashChangeEvent("hashchange"));
  isLoggingIn.value = true;
  loginProblem.value = "";
  try {
    await redeem(code);
  } catch (error) {
    loginProblem.value =
      error instanceof Problem && (error.status === 401 || error.status === 404)
        ? "The login link was already used, or is older than five minutes. Run grapevine ui again."
        : asMessage(error);
  }
  isLoggingIn.value = false;
}

/**
 * Exchanges a pasted token for a login with the same rights. The browser writes the login to its
 * disk, and a pasted token may be valid for ever.
 */
export async function logInWithToken(token: string): Promise<void> {
  try {
    await redeem((await request<LoginOffer>("POST", "/v1/logins", { body: {}, token })).code);
  } catch (error) {
    loginProblem.value = asMessage(error);
  }
}

export async function logOut(): Promise<void> {
  let reason = "You have logged out.";
  try {
    await request("DELETE", "/v1/logins");
  } catch (error) {
    reason = `This page has removed its token, but the daemon may still accept it: ${asMessage(error)}`;
  }
  forgetSession(reason);
}
