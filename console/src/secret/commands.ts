// Command lines that read a secret, for a POSIX shell.
import type { Description } from "./description";
import { accountOf } from "./identity";

/** zsh expands a word that begins with "=", so that character needs quotes there. */
export const quoted = (word: string): string => (/^[\w/-][\w/+=.@:,-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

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
  const place = `${quoted(endpoint)} --region ${quoted(region)}`;
  const places = `${quoted([endpoint, ...others].join(","))} --region ${quoted(region)}`;
  return {
    run: `redoubt run --endpoint ${places} \\\n  --env ${quoted(`SECRET=${id}`)} -- ./program`,
    get: `redoubt secret get ${quoted(id)} \\\n  --endpoint ${places}`,
    aws: `aws secretsmanager get-secret-value --secret-id ${quoted(id)} \\\n  --endpoint-url ${place}`,
  };
}
