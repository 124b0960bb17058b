import { useState } from "preact/hooks";
import { Choice, Notice, SelectField, TextField, toast } from "../design";
import { useSession } from "../session/context";
import { href, navigate } from "../shell/route";
import { ChangeDialog } from "./change_dialog";
import { WITNESS_HINT } from "./model";
import { OptionFields } from "./option_fields";
import { changedOptions, DEFAULT_OPTIONS } from "./options";

const MEMBERS_MAX = 8;

const nameProblem = (name: string) => (/^[\w-]*$/.test(name) ? undefined : "Use only letters, digits, - and _.");
const prefixProblem = (prefix: string) =>
  /^[\w/+=.@!-]*$/.test(prefix) ? undefined : "Use the beginning of the names, without wildcards: letters, digits and /_+=.@-!";

export function CreateDialog({ via, onClose }: { via: string; onClose: () => void }) {
  const session = useSession();
  const { witnesses } = session;
  const [name, setName] = useState("");
  const [prefix, setPrefix] = useState("");
  const [isWholeAccount, setWholeAccount] = useState(false);
  const [account, setAccount] = useState(session.account);
  const [primary, setPrimary] = useState(via);
  const [chosen, setChosen] = useState<readonly string[]>(session.regions.slice(0, MEMBERS_MAX - 1));
  const [options, setOptions] = useState(DEFAULT_OPTIONS);
  const [witness, setWitness] = useState("");

  const members = [primary, ...chosen.filter((region) => region !== primary)];
  const hasScope = isWholeAccount || (prefix !== "" && prefixProblem(prefix) === undefined);
  const isComplete = name !== "" && nameProblem(name) === undefined && hasScope && members.length >= 2;
  const scope = { account: account.trim(), prefix: isWholeAccount ? "" : prefix };
  const places = { regions: members.join(","), ...(witness === "" ? {} : { witness }) };
  const request = { group: name, ...places, ...scope, ...changedOptions(DEFAULT_OPTIONS, options) };
  const chooseWitness = (region: string) => {
    setWitness(region);
    setOptions(region === "" || options.mode !== "asynchronous" ? options : { ...options, mode: "automatic" });
  };
  const onDone = (isChanged: boolean) => {
    toast(isChanged ? `Created the group ${name}. The first copy has begun.` : `The group ${name} exists already.`);
    navigate(href(["failover", name]));
  };
  const choose = (region: string, isChosen: boolean) => setChosen(isChosen ? [...chosen, region] : chosen.filter((one) => one !== region));
  return (
    <ChangeDialog
      title="Create a failover group"
      label="Create group"
      operation="CreateFailoverGroup"
      request={isComplete ? request : null}
      via={via}
      needsReview
      onDone={onDone}
      onClose={onClose}
    >
      <div class="field-pair">
        <TextField label="Name" value={name} onValue={setName} maxLength={64} problem={nameProblem(name)} />
        <TextField
          label="Prefix of the secrets"
          placeholder="app/"
          value={prefix}
          onValue={setPrefix}
          maxLength={512}
          disabled={isWholeAccount}
          problem={isWholeAccount ? undefined : prefixProblem(prefix)}
        />
      </div>
      <Choice checked={isWholeAccount} onCheck={setWholeAccount}>
        Take all secrets of the account
      </Choice>
      <div class="field-pair">
        <SelectField label="Primary" value={primary} onValue={setPrimary} options={session.regions} hint="Writes to any member go to it." />
        <fieldset>
          <legend>Other members</legend>
          {session.regions
            .filter((region) => region !== primary)
            .map((region) => (
              <Choice key={region} checked={chosen.includes(region)} onCheck={(isChosen) => choose(region, isChosen)}>
                {region}
              </Choice>
            ))}
          <small class="muted">Each gets all present and future secrets of the group.</small>
        </fieldset>
      </div>
      {witnesses.length > 0 && (
        <SelectField label="Witness" value={witness} onValue={chooseWitness} options={[["", "None"], ...witnesses]} hint={WITNESS_HINT} />
      )}
      {session.regions.length < 2 && (
        <Notice>
          A group needs a second region. Add one with <code>redoubt invite</code>. Listing them needs <code>redoubt:ListRegions</code>.
        </Notice>
      )}
      <OptionFields options={options} onOptions={setOptions} memberCount={members.length + (witness === "" ? 0 : 1)}>
        <TextField label="Account" value={account} onValue={setAccount} maxLength={12} inputMode="numeric" />
      </OptionFields>
    </ChangeDialog>
  );
}
