// Runs tests for test_console.py, all with one Chromium and one set of regions. Each line of standard input is a request in JSON.
// Each response is a line of JSON on the descriptor that the first argument names, so tests are free to print.
import { writeSync } from "node:fs";
import { createInterface } from "node:readline";
import { loadScenarios, Runner } from "./support/runner.mjs";

const { tests, views } = await loadScenarios();
const runner = new Runner();

const VERBS = {
  list: () => tests.map(({ id }) => id),
  test: ({ id }) => runner.runTest(tests.find((test) => test.id === id)),
  views: ({ part, in_all_looks }) =>
    runner.checkViews(
      views.filter((view) => view.part === part),
      in_all_looks,
    ),
};

for await (const line of createInterface(process.stdin)) {
  const request = JSON.parse(line);
  const response = await (async () => ({ result: await VERBS[request.verb](request) }))().catch((error) => ({ error: error.message }));
  writeSync(Number(process.argv[2]), `${JSON.stringify(response)}\n`);
}
await runner.close();
