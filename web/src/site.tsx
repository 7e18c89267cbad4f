// The entry of the static site, which has the walk and the lab and no daemon: vite.wasm.config.ts.
import { render } from "preact";
import "./common/base.css";
import "./parts/parts.css";
import "./shell/layout.css";
import { startTheme } from "./common/theme";
import { labSource } from "./lab/catalogue";
import { Site } from "./shell/site";
import { browserLab } from "./wasm/lab";

startTheme();
labSource.value = browserLab;
const root = document.getElementById("page");
if (root === null) throw new Error("index.html has no element named page");
render(<Site />, root);
