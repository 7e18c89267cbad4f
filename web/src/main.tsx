import { render } from "preact";
import "./common/base.css";
import "./parts/parts.css";
import "./parts/status.css";
import "./shell/layout.css";
import { escapeRenderedText } from "./common/direction";
import { startTheme } from "./common/theme";
import { logInByAddress } from "./daemon/login";
import { watchDaemon } from "./daemon/presence";
import { followOtherTabs } from "./daemon/session";
import { Layout } from "./shell/layout";

escapeRenderedText();
startTheme();
followOtherTabs();
watchDaemon();
const root = document.getElementById("page");
if (root === null) throw new Error("index.html has no element named page");
// This removes the code from the address before the page is drawn, so that no history contains it.
void logInByAddress("");
// A link that is pasted into an open tab changes only the hash, and the browser loads nothing.
window.addEventListener("hashchange", ({ oldURL }) => void logInByAddress(oldURL.replace(/^[^#]*/, "")));
render(<Layout />, root);
