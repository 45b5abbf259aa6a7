// @grafana/ui imports the default export of this CommonJS package, which esbuild would give it wrapped in an object.
export { Scrollbars as default } from "./node_modules/react-custom-scrollbars-2/lib/index.js";
