// The bundler makes these names available to every file with JSX (bundle.mjs).
export { Fragment, h } from "preact";
