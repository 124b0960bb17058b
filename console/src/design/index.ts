// The design system. Pages import its components from this file.
export * from "./button";
export * from "./confirm";
export * from "./dialog";
export * from "./field";
export * from "./form_dialog";
export * from "./format";
export * from "./layout";
export * from "./mark";
export * from "./menu";
export * from "./shell";
export * from "./states";
export * from "./status";
export * from "./table";
export * from "./time";
export * from "./toast";
