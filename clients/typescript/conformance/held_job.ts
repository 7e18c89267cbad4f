// The job of the README's worker in the scenario readme_worker.
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Job } from "grapevine-client";

export async function holdJob(job: Job, line: string): Promise<void> {
  console.log("begun");
  while (!existsSync(process.env.GATE!)) await sleep(10);
  if (job.text === "fail") throw new Error(`asked to fail: ${line}`);
}
