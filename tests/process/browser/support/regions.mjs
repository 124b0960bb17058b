// Runs `redoubt dev` in a temporary folder. It stops when this process ends, because it reads a pipe from this process.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { Client } from "./client.mjs";
import { fleet, populate } from "./company.mjs";
import { startFunctions } from "./functions.mjs";
import { ACCOUNT, REGIONS } from "./names.mjs";
import { eventually } from "./wait.mjs";

const { REDOUBT } = process.env;
const DEFAULT_TLS = { OPENSSL_CONF: "/dev/null" }; // cluster.py gives the reason
const WITHOUT_AWS = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("AWS_")));

/** Regions that run. `address` holds all that another process needs to use them. */
export class Regions {
  constructor(address) {
    this.address = address;
    this.names = address.names;
    this.folder = address.folder;
    this.people = address.people;
    this.origin = address.endpoints[this.names[0]];
    this.api = new Client(address.endpoints, this.names[0], address.key);
  }

  /** Calls the control API of docs/reference/test-mode.md, for example control("faults", { kill: "us-east-1" }). */
  async control(verb, body = {}) {
    const response = await fetch(`${this.origin}/_redoubt/${verb}`, { method: "POST", body: JSON.stringify(body) });
    const answer = await response.json();
    assert.ok(response.ok, answer.error);
    return answer;
  }

  /** Runs the program as the root of the first region, and returns its output. Administrative commands need no --endpoint. */
  async redoubt(words, input = "") {
    const env = {
      ...WITHOUT_AWS,
      AWS_ACCESS_KEY_ID: this.api.key.id,
      AWS_SECRET_ACCESS_KEY: this.api.key.secret,
      AWS_REGION: this.names[0],
      AWS_ENDPOINT_URL: this.origin,
      AWS_CONFIG_FILE: "/dev/null",
      AWS_SHARED_CREDENTIALS_FILE: "/dev/null",
      AWS_EC2_METADATA_DISABLED: "true",
    };
    const running = promisify(execFile)(REDOUBT, words, { env });
    running.child.stdin.on("error", () => null).end(input); // a command may end without reading its input
    return (await running).stdout;
  }

  /** Returns a link that signs the root in once. */
  async link() {
    const printed = await this.redoubt(["console", "--endpoint", this.origin]);
    return `${this.origin}/console/${new URL(printed.trim()).hash}`;
  }

  /** Creates a user with one inline policy, and returns { name, id, secret } when the key works in every region. */
  async createUser(name, document) {
    await this.api.iam("CreateUser", { UserName: name });
    if (document !== undefined) {
      await this.api.iam("PutUserPolicy", { UserName: name, PolicyName: "rights", PolicyDocument: JSON.stringify(document) });
    }
    return this.createKey(name);
  }

  async createKey(name) {
    const { AccessKey } = await this.api.iam("CreateAccessKey", { UserName: name });
    const key = { name, id: AccessKey.AccessKeyId, secret: AccessKey.SecretAccessKey };
    await Promise.all(this.names.map((region) => eventually(() => this.api.in(region).as(key).sts("GetCallerIdentity"))));
    return key;
  }
}

function commandLine(folder, functions, { names, witness, nodes, isTestMode, backups, settings, seed, many }) {
  const data = join(folder, "data");
  mkdirSync(data);
  mkdirSync(join(folder, "backups"));
  writeFileSync(join(data, "settings.conf"), (backups ? `[backup]\ntarget = ${folder}/backups\n` : "") + settings(folder));
  const words = ["dev", "--data", data, "--port", "0", "--json", "--stop-on-eof", "--regions", names.join(","), "--nodes", String(nodes)];
  words.push("--account", ACCOUNT, "--lambda-endpoint", `http://127.0.0.1:${functions.address().port}`);
  if (isTestMode) words.push("--test");
  if (witness !== undefined) words.push("--witness", witness);
  if (seed !== undefined || many > 0) {
    writeFileSync(join(folder, "seed.json"), JSON.stringify({ ...seed, secrets: { ...seed?.secrets, ...fleet(many) } }));
    words.push("--seed", join(folder, "seed.json"));
  }
  return words;
}

function rootKey(ready) {
  const exports = readFileSync(ready.env, "utf8");
  const value = (name) => new RegExp(`^export ${name}='?([^'\n]*)`, "m").exec(exports)[1];
  return { id: value("AWS_ACCESS_KEY_ID"), secret: value("AWS_SECRET_ACCESS_KEY") };
}

/** A new region accepts sessions only when it has copied their key from the home. An administrative request stays out of the charts. */
async function waitForSessions({ api, names }) {
  const { Credentials } = await eventually(() => api.sts("GetSessionToken"));
  const session = api.as({ id: Credentials.AccessKeyId, secret: Credentials.SecretAccessKey, token: Credentials.SessionToken });
  await Promise.all(names.map((region) => eventually(() => session.in(region).admin("ListRegions"))));
}

const DEFAULTS = {
  names: REGIONS,
  witness: undefined, // the name of a further region that is a witness
  nodes: 1, // in each region
  company: false, // whether to load the data of company.mjs, which needs the default regions
  many: 0, // the number of further secrets below fleet/, each with a replica
  seed: undefined, // a seed of docs/reference/test-mode.md, as an object
  backups: false, // whether the regions have a backup target
  settings: () => "", // returns more lines for settings.conf, and may write files into the folder that it gets
  isTestMode: true, // false runs an ordinary `redoubt dev`, which has no control API and takes no seed
};

/** Starts regions with the options of DEFAULTS. The result also has the functions `output` and `stop`. */
export async function startRegions(given = {}) {
  const options = { ...DEFAULTS, backups: given.company === true, ...given };
  const folder = mkdtempSync(join(tmpdir(), "redoubt-console-"));
  let regions;
  let output = "";
  const functions = await startFunctions(() => regions.api);
  const child = spawn(REDOUBT, commandLine(folder, functions, options), { env: { ...DEFAULT_TLS, ...WITHOUT_AWS } });
  const ended = once(child, "close");
  child.stderr.on("data", (bytes) => (output += bytes));
  const stop = async () => {
    child.stdin.destroy();
    const [status] = await ended;
    functions.close();
    functions.closeAllConnections();
    rmSync(folder, { recursive: true, force: true });
    assert.ok(status === 0 && !/\w+Sanitizer|: runtime error: /.test(output), `redoubt dev ended with ${status}:\n${output}`);
  };
  try {
    const { value: line } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
    const ready = JSON.parse(line);
    regions = new Regions({ names: options.names, folder, endpoints: ready.endpoints, key: rootKey(ready), people: {} });
    const page = await (await fetch(`${regions.origin}/console/`)).text();
    assert.ok(page.includes('id="app"'), "This program was built without its console, because npm was missing or reached no registry.");
    if (!options.isTestMode) await waitForSessions(regions);
    if (options.company) await populate(regions);
  } catch (error) {
    await stop();
    throw error;
  }
  return Object.assign(regions, { stop, output: () => output });
}
