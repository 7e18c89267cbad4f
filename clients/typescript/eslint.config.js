import tseslint from "typescript-eslint";

export default tseslint.config(
  { ignores: ["dist/"] },
  {
    files: ["**/*.ts"],
    extends: tseslint.configs.recommendedTypeChecked,
    languageOptions: { parserOptions: { project: "./tsconfig.json" } },
  },
  {
    // The programs of tests/frameworks and bench. Their commands use variables through `eval`.
    files: ["tests/**/*.js", "bench/*.js"],
    extends: tseslint.configs.recommended,
    rules: { "@typescript-eslint/no-unused-vars": "off" },
  },
);
