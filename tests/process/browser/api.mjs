// Calls the API beside the browser, as another person would. The endpoint, the region and the key are in the environment.
import assert from "node:assert/strict";
import { createHash, createHmac } from "node:crypto";

const sha256 = (text) => createHash("sha256").update(text).digest("hex");
const hmac = (key, text) => createHmac("sha256", key).update(text).digest();

async function post(service, headers, body) {
  const { API_URL, API_REGION, API_ID, API_SECRET } = process.env;
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const scope = [time.slice(0, 8), API_REGION, service, "aws4_request"];
  const signed = Object.entries({ ...headers, host: new URL(API_URL).host, "x-amz-date": time }).sort();
  const names = signed.map(([name]) => name).join(";");
  const canonical = ["POST", "/", "", ...signed.map((header) => header.join(":")), "", names, sha256(body)].join("\n");
  const signature = hmac(scope.reduce(hmac, `AWS4${API_SECRET}`), ["AWS4-HMAC-SHA256", time, scope.join("/"), sha256(canonical)].join("\n")).toString("hex");
  const authorization = `AWS4-HMAC-SHA256 Credential=${API_ID}/${scope.join("/")}, SignedHeaders=${names}, Signature=${signature}`;
  const response = await fetch(API_URL, { method: "POST", body, headers: { ...headers, "x-amz-date": time, authorization } });
  const text = await response.text();
  assert.ok(response.ok, text);
  return JSON.parse(text);
}

export const secrets = (operation, input) =>
  post("secretsmanager", { "content-type": "application/x-amz-json-1.1", "x-amz-target": `secretsmanager.${operation}` }, JSON.stringify(input));

export async function iam(Action, input) {
  const body = new URLSearchParams({ Action, Version: "2010-05-08", ...input }).toString();
  return (await post("iam", { accept: "application/json", "content-type": "application/x-www-form-urlencoded" }, body))[`${Action}Response`][`${Action}Result`];
}
