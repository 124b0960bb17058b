import { useRef, useState } from "preact/hooks";
import { Choice, FormDialog, messageOf, TextField } from "../design";
import { useMay } from "../session/rights";
import { href, navigate } from "../shell/route";
import { aliasName, type KmsKey, useKms } from "./kms";

export function NewKey({ onClose }: { onClose: () => void }) {
  const kms = useKms();
  const mayName = useMay("kms:CreateAlias") === true;
  const [alias, setAlias] = useState("");
  const [Description, setDescription] = useState("");
  const [MultiRegion, setMultiRegion] = useState(false);
  // If only the alias is refused, the next attempt must not create a second key.
  const created = useRef<string | undefined>(undefined);
  const [isCreated, setCreated] = useState(false);
  const act = async () => {
    const id = (created.current ??= (await kms<{ KeyMetadata: KmsKey }>("CreateKey", { Description, MultiRegion })).KeyMetadata.KeyId);
    setCreated(true);
    if (alias.trim() !== "") {
      await kms("CreateAlias", { AliasName: aliasName(alias), TargetKeyId: id }).catch((error: unknown) => {
        throw new Error(`The key ${id} was created, but it has no alias yet. ${messageOf(error)}`);
      });
    }
  };
  const close = () => (created.current === undefined ? onClose() : navigate(href(["keys", created.current]), { replace: true }));
  return (
    <FormDialog title="New KMS key" label="Create" act={act} onClose={close}>
      {mayName && (
        <TextField label="Alias" placeholder="payments" value={alias} onValue={setAlias} hint="A name for the key. It is optional." />
      )}
      <TextField label="Description" disabled={isCreated} value={Description} onValue={setDescription} />
      <Choice
        checked={MultiRegion}
        disabled={isCreated}
        onCheck={setMultiRegion}
        hint="The key can get replicas. This cannot be changed later."
      >
        Multi-Region key
      </Choice>
    </FormDialog>
  );
}
