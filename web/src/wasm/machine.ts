// One instance of lab.wasm, whose functions are in src/browser/exports.cpp.
import type { Modules } from "./messages";
import { sodiumImports, type BytesAt } from "./sodium";

interface Exports {
  memory: WebAssembly.Memory;
  _initialize: () => void;
  catalogue: () => void;
  reserve: (size: number) => number;
  obey: (nowMs: number) => void;
  ready: () => void;
  advance: (nowMs: number) => void;
  deadline: () => number;
}

export interface Machine extends Pick<Exports, "catalogue" | "ready" | "advance" | "deadline"> {
  obey: (nowMs: number, request: string) => void;
}

/** WASI's error for a file that is not open. */
const kBadFile = 8;

/** What the C library imports. The lab has no files, and writes only why it stops, such as a failed assert. */
function systemImports(bytesAt: BytesAt): WebAssembly.ModuleImports {
  const wordsAt = (address: number, count: number) => {
    const { buffer, byteOffset } = bytesAt(address, 0);
    return new Uint32Array(buffer, byteOffset, count);
  };
  let line = "";
  return {
    fd_write: (_file: number, pieces: number, count: number, written: number) => {
      const words = wordsAt(pieces, 2 * count);
      let total = 0;
      for (let index = 0; index < words.length; index += 2) {
        line += new TextDecoder().decode(bytesAt(words[index]!, words[index + 1]!));
        total += words[index + 1]!;
      }
      if (line.endsWith("\n")) throw new Error(line.trim());
      wordsAt(written, 1)[0] = total;
      return 0;
    },
    fd_close: () => kBadFile,
    fd_seek: () => kBadFile,
  };
}

/** `emit` gets each message as JSON, during the call that causes it. After an exception the machine is unusable. */
export async function startMachine(modules: Modules, emit: (text: string) => void): Promise<Machine> {
  // Addresses above 2 GiB arrive as negative numbers.
  const bytesAt: BytesAt = (address, size) => new Uint8Array(lab.memory.buffer, address >>> 0, size);
  const decoder = new TextDecoder();
  const instance = await WebAssembly.instantiate(modules.lab, {
    lab: { emit: (text: number, size: number) => emit(decoder.decode(bytesAt(text, size))) },
    sodium: await sodiumImports(modules.sodium, bytesAt),
    wasi_snapshot_preview1: systemImports(bytesAt),
  });
  const lab = instance.exports as unknown as Exports;
  lab._initialize();
  return {
    ...lab,
    obey: (nowMs, request) => {
      const bytes = new TextEncoder().encode(request);
      bytesAt(lab.reserve(bytes.length), bytes.length).set(bytes);
      lab.obey(nowMs);
    },
  };
}
