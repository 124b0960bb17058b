// Builds the command that invites a machine. The page cannot invite by itself: an invitation carries the certificate of the authority
// that the machine must trust, and a browser does not tell a page which authority it has verified.
import { useState } from "preact/hooks";
import { useDirectory } from "../access/directory";
import { nameOf } from "../access/iam";
import { NameField } from "../access/name_field";
import { Button, CodeBlock, Dialog, SelectField, shell, TextField } from "../design";
import { useSession } from "../session/context";

const PLACES = [
  ["node", "On a node, as root"],
  ["elsewhere", "Elsewhere, with an administrator's credentials"],
] as const;

const unless = (isValid: boolean, problem: string): string | undefined => (isValid ? undefined : problem);

export function InviteDialog({ onClose }: { onClose: () => void }) {
  const { account } = useSession();
  const roles = useDirectory("Roles").query.value?.map(nameOf) ?? [];
  const [name, setName] = useState("");
  const [role, setRole] = useState("");
  const [secrets, setSecrets] = useState("");
  const [place, setPlace] = useState("node");
  const patterns = secrets.split(/\s+/).filter((pattern) => pattern !== "");
  const nameProblem = unless(/^([a-z\d][\w.-]*)?$/i.test(name), "Use letters, digits and . - _, and begin with a letter or a digit.");
  const secretsProblem = unless(/^[\w/+=.@*\s-]*$/.test(secrets), "Use letters, digits, * and the characters / _ + = . @ -");
  const isComplete = name !== "" && role.trim() !== "" && (nameProblem ?? secretsProblem) === undefined;
  const words = [name, "--role", role.trim(), ...patterns.flatMap((pattern) => ["--secret", pattern]), "--account", account];
  const command =
    place === "node" ? shell`sudo redoubt machine invite ${words}` : shell`redoubt machine invite ${words} --endpoint ${location.origin}`;
  return (
    <Dialog wide title="Invite a machine" onClose={onClose}>
      <p>
        An invitation carries the certificate authority of your nodes, which a browser cannot read. This form builds the command instead.
      </p>
      <div class="access-fields top">
        <TextField label="Machine name" placeholder="web-1" maxLength={64} value={name} onValue={setName} problem={nameProblem} />
        <NameField label="Role" value={role} onValue={setRole} names={roles} hint="The role must admit machines, or be a new one." />
      </div>
      <TextField
        label="Secrets to read"
        placeholder="app/* shared/ca"
        value={secrets}
        onValue={setSecrets}
        problem={secretsProblem}
        hint="Names or patterns, separated by spaces. All machines of the role can then read them. A new role needs at least one."
      />
      <SelectField label="Where you run the command" value={place} onValue={setPlace} options={PLACES} />
      {isComplete && (
        <>
          <CodeBlock text={command} label="Copy the command" />
          <p class="muted">The command prints a line. Paste that line on {name} within an hour.</p>
        </>
      )}
      <div class="form-buttons">
        <Button onClick={onClose}>Close</Button>
      </div>
    </Dialog>
  );
}
