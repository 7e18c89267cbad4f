// Evaluates each line of the input as an expression, and prints its result or its error.
import { createInterface } from "node:readline";

export async function serve(evaluate) {
  for await (const line of createInterface({ input: process.stdin })) {
    try {
      console.log(JSON.stringify((await evaluate(JSON.parse(line))) ?? null));
    } catch (error) {
      console.log(JSON.stringify({ error: String(error) }));
    }
  }
}
