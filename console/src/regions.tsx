// The regions of the deployment. A user who may not list them gets only the region of the sign-in.
import { createContext } from "preact";
import { useContext } from "preact/hooks";

const Context = createContext<readonly string[]>([]);
export const RegionsProvider = Context.Provider;

export const useRegions = (): readonly string[] => useContext(Context);
