// The paths start at the repository's root, where .ci/lint/run starts ESLint.
import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import globals from "globals";

const browser = ["src/Loom.AspNetCore/Dashboard/**", "docs/site/template/**"];

export default defineConfig([
  js.configs.recommended,
  { rules: { eqeqeq: ["error", "always", { null: "ignore" }], "no-var": "error", "prefer-const": "error" } },
  { files: browser, languageOptions: { globals: globals.browser } },
  { ignores: browser, languageOptions: { globals: globals.nodeBuiltin } },
  { files: ["**/*.cjs"], languageOptions: { globals: globals.node } },
]);
