// Seeded property tests of the code that reads and edits values in the console: node value_properties.mjs CONSOLE-FOLDER
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import { join } from "node:path";

const ROUNDS = 2000;
const MODULES = ["value/draft", "value/json_object", "value/line_ends", "value/password", "value/pasted", "value/value", "design/shell"];
const PIECES = [
  "a",
  "B",
  "7",
  " ",
  ",",
  ":",
  "{",
  "}",
  "[",
  "]",
  '"',
  "'",
  "\\",
  "#",
  "=",
  "$",
  "\n",
  "\r\n",
  "\r",
  "é",
  "😀",
  "\u202e",
  "\u2028",
];

async function load(folder) {
  const { outputFiles } = createRequire(join(folder, "package.json"))("esbuild").buildSync({
    stdin: { contents: MODULES.map((name) => `export * from "./src/${name}";`).join(""), resolveDir: folder },
    bundle: true,
    format: "esm",
    write: false,
  });
  return import(`data:text/javascript;base64,${Buffer.from(outputFiles[0].contents).toString("base64")}`);
}

const code = await load(process.argv[2]);

let state = 42;
const below = (limit) => (state = (state * 48_271) % 2_147_483_647) % limit;
const pick = (choices) => choices[below(choices.length)];
const some = (make, most = 5) => Array.from({ length: below(most + 1) }, make);
const text = () => some(() => pick(PIECES), 8).join("");
const space = () => pick(["", "", " ", "\n  ", "\r\n\t"]);
const key = () => pick(['"a"', '"\\u0061"', '"2"', '"1"', '""', '"__proto__"', JSON.stringify(text())]);
const member = (depth) => [space(), key(), `${space()}:${space()}`, json(depth), space()];
const objectOf = (members) => `{${members.map((parts) => parts.join("")).join(",")}}`;

function json(depth) {
  const scalars = [JSON.stringify(text()), '"\\/\\ud800"', "12345678901234567890", "1.0", "-1e400", "true", "null"];
  if (depth === 0 || below(3) > 0) return pick(scalars);
  return below(2) === 0 ? objectOf(some(() => member(depth - 1))) : `[${some(() => json(depth - 1)).join(", ")}]`;
}

function anEditChangesOnlyItsKey() {
  const members = [member(2), ...some(() => member(2))];
  const [before, after] = [space(), space()];
  const stored = { SecretString: before + objectOf(members) + after };
  const draft = code.draftOf(stored);
  assert.deepEqual(code.valueOf(draft), stored);
  assert.equal(code.rowProblems(draft).size, 0);

  const index = below(members.length);
  const value = `edited${text()}`;
  const replaced = (list, item, at = index) => list.map((old, i) => (i === at ? item : old));
  const edited = code.valueOf({ ...draft, rows: replaced(draft.rows, { ...draft.rows[index], value }) });
  assert.equal(edited.SecretString, before + objectOf(replaced(members, replaced(members[index], JSON.stringify(value), 3))) + after);
  const kinds = code.compare(stored, edited).map((change) => change.kind);
  assert.deepEqual(kinds, members.map((_, i) => (i === index ? "changed" : "unchanged")));

  const removed = code.valueOf({ ...draft, rows: replaced(draft.rows, { ...draft.rows[index], isRemoved: true }) });
  assert.deepEqual(JSON.parse(removed.SecretString), JSON.parse(objectOf(members.filter((_, i) => i !== index))));
}

function anyTextSurvivesTheEditor() {
  const whole = objectOf(some(() => member(1)));
  const cut = below(whole.length);
  for (const SecretString of [text(), json(2), whole.slice(0, cut) + pick(PIECES) + whole.slice(cut + below(2))]) {
    assert.deepEqual(code.valueOf(code.draftOf({ SecretString })), { SecretString });
  }
}

function lineEndsSurviveTyping() {
  const [head, tail] = [`${text()}.`, `.${text()}`];
  const typed = `${code.withLineFeeds(head)}x${code.withLineFeeds(tail)}`;
  assert.equal(code.applyEdit(head + tail, typed), `${head}x${tail}`);
  assert.equal(code.applyEdit(`${head}x${tail}`, code.withLineFeeds(head + tail)), head + tail);
  const other = code.withLineFeeds(text());
  assert.equal(code.withLineFeeds(code.applyEdit(head, other)), other);
}

function pastedLinesAreReadOrRefused() {
  const pairs = ["A", "b_2", "c.d"].map((name) => ({ key: name, value: code.withLineFeeds(text()) }));
  const quote = (value) => (value.includes("'") || below(2) === 0 ? `"${value.replace(/["\\$]/g, "\\$&")}"` : `'${value}'`);
  const lines = pairs.map((pair) => `${pick(["", "export ", "# note\n", "\n"])}${pair.key}=${quote(pair.value)}${pick(["", " # note"])}`);
  assert.deepEqual(code.parsePasted(lines.join(pick(["\n", "\r\n"]))), pairs);
  try {
    code.parsePasted(`A=hunter2${text()}\n${text()}`);
  } catch (error) {
    assert.match(error.message, /^Nothing was pasted\. Line \d+ [\w .=]+$/);
    assert.doesNotMatch(error.message, /hunter2/);
  }
}

/** With every byte value equally often, every character must be equally frequent. */
function passwordsAreUnbiased() {
  const classes = code.CHARACTER_CLASSES.map(({ characters }) => characters);
  for (let round = 0; round < 200; round++) {
    const password = [...code.generatePassword(code.PASSWORD_MIN, classes)];
    assert.equal(password.length, code.PASSWORD_MIN);
    assert.ok(classes.every((characters) => password.some((character) => characters.includes(character))));
  }
  let next = 0;
  globalThis.crypto.getRandomValues = (bytes) => bytes.map(() => next++ % 256);
  assert.equal(code.generatePassword(500, ["0123456789"]), "0123456789".repeat(50));
}

function quotedWordsReachTheProgram() {
  const words = Array.from({ length: 300 }, () => text() + pick(["", "*", "~", "a/b"]));
  const printed = execFileSync("sh", ["-c", code.shell`printf '%s\\0' ${words}`], { encoding: "utf8" });
  assert.deepEqual(printed.split("\0").slice(0, -1), words);
}

for (const property of [anEditChangesOnlyItsKey, anyTextSurvivesTheEditor, lineEndsSurviveTyping, pastedLinesAreReadOrRefused]) {
  for (let round = 0; round < ROUNDS; round++) property();
}
passwordsAreUnbiased();
quotedWordsReachTheProgram();
