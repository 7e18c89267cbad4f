// Importing this makes the daemon's page play runs itself. A browser in which WebAssembly is switched
// off keeps the daemon's stream.
import { labSource } from "../lab/catalogue";
import { browserLab } from "./lab";

if (typeof WebAssembly === "object") labSource.value = browserLab;
