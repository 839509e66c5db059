import { readdirSync } from 'node:fs';
import js from '@eslint/js';
import ts from 'typescript-eslint';
import { noProgramInString } from './tools/no-program-in-string.js';

/** Driver names are derived from folder names: xen-xl is `xl` in lab.yaml, and fence-virtd is also fence_virtd. */
const folders = ['hypervisors', 'fencing', 'systems', 'clusters'].flatMap((kind) =>
  readdirSync(`${import.meta.dirname}/src/drivers/${kind}`, { withFileTypes: true }),
);
const drivers = folders
  .filter((entry) => entry.isDirectory())
  .flatMap(({ name }) => [name.replace(/^xen-/, ''), name.replace('-', '_')])
  .concat('xen')
  .join('|');
const comparedDriver = {
  selector: `:matches(BinaryExpression[operator=/^[!=]==$/], SwitchCase) > Literal[value=/^(${drivers})$/]`,
  message: 'Use getDrivers(lab) instead of comparing driver names (see CONTRIBUTING.md).',
};
/** Array elements are exempt, because dom0 appears in the list of reserved guest names. */
const xenHost = {
  selector: ":not(ArrayExpression) > Literal[value='dom0']",
  message: 'Only a Xen host is called dom0: use lab.firstHost.name or guest.host.',
};

const projects = ['tsconfig.json', 'src/experiment/report/browser/tsconfig.json', 'test/tsconfig.json'];

export default ts.config(
  { ignores: ['dist', 'coverage', '.tmp', 'node_modules'] },
  js.configs.recommended,
  ts.configs.strictTypeChecked,
  {
    languageOptions: { parserOptions: { project: projects, tsconfigRootDir: import.meta.dirname } },
    rules: {
      // Numbers format predictably. Undefined, objects and arrays remain forbidden.
      '@typescript-eslint/restrict-template-expressions': [
        'error',
        { allowNumber: true, allowAny: false, allowBoolean: false, allowNullish: false, allowRegExp: false },
      ],
      // `() => stop()` needs no braces. The compiler rejects any use of the result.
      '@typescript-eslint/no-confusing-void-expression': ['error', { ignoreArrowShorthand: true }],
      // Checks are `async` even when they do no I/O, so that their errors always surface as rejections.
      '@typescript-eslint/require-await': 'off',
      // The code has no enums, and this rule accounts for a tenth of the lint time.
      '@typescript-eslint/no-unsafe-enum-assignment': 'off',
      // Prettier wraps code at this width, but not comments, strings or regular expressions.
      'max-len': ['error', 120],
      eqeqeq: 'error',
      'prefer-const': 'error',
      'no-console': 'error',
      '@typescript-eslint/consistent-type-imports': ['error', { fixStyle: 'inline-type-imports' }],
      '@typescript-eslint/no-unused-vars': [
        'error',
        { argsIgnorePattern: '^_', varsIgnorePattern: '^_', destructuredArrayIgnorePattern: '^_' },
      ],
    },
  },
  {
    files: ['src/**'],
    ignores: ['src/drivers/**', 'src/places/sandbox/**', 'src/places/simulator/**', 'src/experiment/clusters/**'],
    rules: { 'no-restricted-syntax': ['error', comparedDriver, xenHost] },
  },
  {
    files: ['src/**', 'recipes/**'],
    plugins: { lab: { rules: { 'no-program-in-string': noProgramInString } } },
    rules: { 'lab/no-program-in-string': 'error', 'max-lines-per-function': ['error', 60] },
  },
  {
    files: ['src/**', 'recipes/**'],
    ignores: ['src/cli/**'],
    rules: {
      'no-restricted-properties': [
        'error',
        ...['stdin', 'stdout', 'stderr', 'exit', 'exitCode', 'on', 'umask', 'chdir'].map((property) => ({
          object: 'process',
          property,
          message:
            'Only src/cli may print, prompt, exit or modify the process. Emit an event or throw (labs/session.ts).',
        })),
      ],
    },
  },
  {
    files: ['src/drivers/**'],
    ignores: ['src/drivers/hypervisors/xen*/**'],
    rules: { 'no-restricted-syntax': ['error', xenHost] },
  },
  {
    files: ['src/experiment/report/browser/**'],
    rules: {
      'no-restricted-properties': [
        'error',
        ...['innerHTML', 'outerHTML', 'insertAdjacentHTML'].map((property) => ({
          property,
          message: 'Text from guests is untrusted; build DOM elements instead (elements.ts).',
        })),
      ],
    },
  },
  {
    files: ['test/**'],
    rules: {
      // Allow undefined, booleans and regular expressions: users never see these strings.
      '@typescript-eslint/restrict-template-expressions': ['error', { allowAny: false }],
      'no-restricted-properties': [
        'error',
        ...['mock', 'doMock'].map((property) => ({
          object: 'vi',
          property,
          message: 'Test files share their modules, so a module mock fails once another file has loaded the module.',
        })),
      ],
    },
  },
  // Matchers such as `expect.stringMatching` are typed as `any` and appear inside expected objects.
  { files: ['test/**/*.test.ts'], rules: { '@typescript-eslint/no-unsafe-assignment': 'off' } },
  {
    files: ['src/places/simulator/**'],
    rules: {
      // The simulator's state is saved as JSON, so it uses records where other code uses maps.
      '@typescript-eslint/no-dynamic-delete': 'off',
      // Its strings imitate other programs' output, which prints booleans and echoes unvalidated arguments.
      '@typescript-eslint/restrict-template-expressions': ['error', { allowAny: false, allowRegExp: false }],
    },
  },
  // JavaScript has no types to check.
  { files: ['**/*.{js,cjs,mjs}'], extends: [ts.configs.disableTypeChecked] },
  {
    files: ['**/*.cjs', 'bench/**', 'tools/**/*.mjs'],
    languageOptions: { globals: { module: 'writable', console: 'readonly', performance: 'readonly' } },
    rules: { 'no-console': 'off' },
  },
);
