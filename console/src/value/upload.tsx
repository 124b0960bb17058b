import { useRef } from "preact/hooks";
import { readFile } from "./files";
import type { Value } from "./value";

/** Receives the text that a dialog or a file has produced for a field. */
export type Fill = (text: string) => void;

/** The caller renders `picker`. `upload` asks for a file, and passes it to `fill`, or without `fill` to `onWholeValue`. */
export function useUpload(onWholeValue: (value: Value) => void, onError: (error: unknown) => void) {
  const input = useRef<HTMLInputElement>(null);
  const target = useRef<Fill | undefined>(undefined);
  const upload = (fill?: Fill) => {
    target.current = fill;
    input.current!.click();
  };
  const load = async (file: File) => {
    const value = await readFile(file);
    if (target.current === undefined) {
      onWholeValue(value);
    } else if (value.SecretString === undefined) {
      throw new Error(`${file.name} is not UTF-8 text, so a key cannot hold it. Encode it in base64, or upload it as the whole value.`);
    } else {
      target.current(value.SecretString);
    }
  };
  const onChange = () => {
    const file = input.current!.files?.[0];
    input.current!.value = ""; // otherwise choosing this file again would send no event
    if (file !== undefined) {
      load(file).catch(onError);
    }
  };
  return { upload, picker: <input ref={input} type="file" hidden onChange={onChange} /> };
}
