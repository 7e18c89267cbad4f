import { useState } from "preact/hooks";
import { Form, TextField } from "../common/form";
import { isLoggingIn, logInWithToken } from "../daemon/login";
import { loginProblem } from "../daemon/session";

/** Shown while there is no login. */
export function Login() {
  const [token, setToken] = useState("");
  if (isLoggingIn.value) return <main class="narrow"><p role="status">Logging in …</p></main>;
  return (
    <main class="narrow" id="content" tabIndex={-1}>
      <h1>Grapevine</h1>
      <p>
        Run <code>grapevine ui</code> on the host of this daemon: it opens this page with a link that logs in
        once. Or paste a token; the administrator's token is in the state folder of the daemon.
      </p>
      <Form class="card stack" onSubmit={() => logInWithToken(token.trim())}>
        <TextField label="Token" type="password" autocomplete="off" spellcheck={false} required
          value={token} onText={setToken} />
        <button class="primary" type="submit">Log in</button>
        <p class="problem" role="alert">{loginProblem.value}</p>
      </Form>
      <p><a href="#/walk/1">Learn how gossip works</a></p>
    </main>
  );
}
