// Command lines that read a secret, for a POSIX shell.
import { shell } from "../design/shell";
import type { Description } from "./description";
import { accountOf } from "./identity";

export interface Place {
  endpoint: string;
  /** The URLs to which `redoubt` turns if `endpoint` fails. */
  others?: readonly string[];
  region: string;
  account: string;
}

export function commandsFor(secret: Pick<Description, "ARN" | "Name">, { endpoint, others = [], region, account }: Place) {
  // A name means a secret of the caller's account, and a name that begins with "-" would be taken for an option.
  const needsArn = secret.Name.startsWith("-") || accountOf(secret.ARN) !== account;
  const id = needsArn ? secret.ARN : secret.Name;
  const endpoints = [endpoint, ...others].join(",");
  const variable = `SECRET=${id}`;
  return {
    run: shell`redoubt run --endpoint ${endpoints} --region ${region} \\\n  --env ${variable} -- ./program`,
    get: shell`redoubt secret get ${id} \\\n  --endpoint ${endpoints} --region ${region}`,
    aws: shell`aws secretsmanager get-secret-value --secret-id ${id} \\\n  --endpoint-url ${endpoint} --region ${region}`,
  };
}
