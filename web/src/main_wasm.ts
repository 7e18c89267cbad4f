// The entry of the daemon's page if it is built with lab.wasm: vite.wasm.config.ts.
import "./wasm/prefer";
import "./main";
