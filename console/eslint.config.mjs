// check.mjs runs ESLint in a copy of the tree that contains the packages and the generated API types.
import js from "@eslint/js";
import typescript from "typescript-eslint";

const unsafeMarkup = /^(dangerouslySetInnerHTML|innerHTML|outerHTML|insertAdjacentHTML)$/;

export default typescript.config(
  { ignores: ["**/openapi.d.ts"] },
  js.configs.recommended,
  {
    files: ["**/*.{js,mjs,ts}"],
    ignores: ["console/src/**"],
    extends: [typescript.configs.recommended],
    // Scripts and tests use the globals of both Node.js and the browser.
    rules: { "no-undef": "off" },
  },
  {
    files: ["console/src/**/*.{ts,tsx}"],
    extends: [typescript.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { project: "console/tsconfig.json", tsconfigRootDir: process.cwd() } },
    rules: {
      eqeqeq: "error",
      "no-restricted-syntax": [
        "error",
        {
          selector: `:matches(Identifier, JSXIdentifier)[name=${unsafeMarkup}]`,
          message: "Render data as text.",
        },
      ],
    },
  },
);
