// Where runs are played, in the daemon or in this browser, and the experiments, requested once per page.

import { computed, signal } from "@preact/signals";

import { asMessage, openSocket, request } from "../daemon/client";
import { session } from "../daemon/session";
import type { LabSocket } from "./player";
import type { Catalogue } from "./protocol";

export interface LabSource {
  needsLogin: boolean;
  readCatalogue(): Promise<Catalogue>;
  open(): LabSocket;
}

const kLabPath = "/v1/lab";

/** The daemon, unless the page was built with lab.wasm: then its entry sets this before anything is drawn. */
export const labSource = signal<LabSource>({
  needsLogin: true,
  readCatalogue: () => request<Catalogue>("GET", kLabPath),
  open: () => openSocket(`${kLabPath}/stream`),
});

/** Whether a run can start now. */
export const canPlay = computed(() => !labSource.value.needsLogin || session.value !== null);
export const catalogue = signal<Catalogue | null>(null);
export const catalogueProblem = signal("");
let isAsking = false;

export async function askCatalogue(): Promise<void> {
  if (isAsking || catalogue.value !== null) return;
  isAsking = true;
  try {
    const answer = await labSource.value.readCatalogue();
    catalogue.value = answer;
    catalogueProblem.value = answer.experiments.length === 0 ? "This daemon has no experiments." : "";
  } catch (error) {
    catalogueProblem.value = asMessage(error);
  }
  isAsking = false;
}

export function openLab(): LabSocket {
  return labSource.value.open();
}
