import { readFileSync } from 'node:fs';
import { URL } from 'node:url';
import js from '@eslint/js';
import tseslint from 'typescript-eslint';

/**
 * Imports run in one direction (CONTRIBUTING.md):
 *   config -> components (-> operations) -> index.ts;  driver -> config, operations, the stack;  lab -> none of these.
 *   tools/ imports no other folder.
 */
const FORBIDDEN = {
  config: ['components', 'operations', 'driver', 'lab', 'policies'],
  components: ['backend', 'driver', 'lab', 'policies', 'index'],
  backend: ['config', 'operations', 'driver', 'lab', 'policies', 'index'],
  operations: ['components', 'config', 'driver', 'lab', 'policies'],
  driver: ['components', 'lab', 'policies', 'index'],
  policies: ['components', 'driver', 'lab', 'operations', 'index'],
  lab: ['components', 'config', 'driver', 'operations', 'policies', 'index'],
  tools: ['components', 'config', 'driver', 'lab', 'operations', 'policies', 'index'],
};

/** Packages that a folder must not import. */
const FORBIDDEN_PACKAGES = {
  operations: '^(@pulumi/|@pulumiverse/|@prox-ops/)',
  lab: '^@prox-ops/(operations|driver)',
  tools: '^@(pulumi|pulumiverse|prox-ops)/',
};

/**
 * Folders of driver/. Each may import only from lines above its own. Folders in the same line must not import each other.
 */
const DRIVER_FOLDERS = [
  ['run'],
  ['stack'],
  ['engine'],
  ['plan'],
  ['show'],
  ['policyCheck'],
  ['rollout'],
  ['adopt', 'orphans', 'power', 'secrets', 'verify'],
  ['destroy', 'init'],
  ['rebuild'],
  ['backup'],
  ['cli'],
];

const NOT_LAB = '^@prox-ops/lab';

const ONE_WAY = 'imports run in one direction: CONTRIBUTING.md';

function restricted(files, ...patterns) {
  const named = patterns.map((regex) => ({ regex, message: ONE_WAY }));
  return { files, rules: { '@typescript-eslint/no-restricted-imports': ['error', { patterns: named }] } };
}

function outside(folder) {
  return [`^(\\.\\./)+(${FORBIDDEN[folder].join('|')})(/|$)`, FORBIDDEN_PACKAGES[folder] ?? NOT_LAB];
}

const directions = [
  ...Object.keys(FORBIDDEN).map((folder) => restricted([`${folder}/**/*.ts`], ...outside(folder))),
  // Lifecycle resources use operations/, but no other component and not the stack file.
  restricted(['components/lifecycle/**/*.ts'], '^\\.\\./', ...outside('components')),
  ...DRIVER_FOLDERS.flatMap((floor, index) =>
    floor.map((folder) => {
      const above = DRIVER_FOLDERS.slice(index).flat();
      const others = above.filter((name) => name !== folder).join('|');
      return restricted([`driver/${folder}/**/*.ts`], `^(\\.\\./)+(${others})/`, ...outside('driver'));
    }),
  ),
];

/** Calls of the Automation API that write secrets where other users can read them. */
const LEAKS = [
  [
    'importStack',
    'it writes the state in plain text to a file that all users can read. Use importState of driver/engine/pulumiCli.ts',
  ],
  [
    'setConfig',
    "it passes the value on the CLI's command line. Use standard input, like driver/secrets/proxmoxToken.ts",
  ],
];

const WORDS = Object.entries(JSON.parse(readFileSync(new URL('.ci/plain-words.json', import.meta.url), 'utf8')));

/** Names a phrase that readers stumble over, in comments and texts, with a better one. */
const plainWords = {
  create({ report, sourceCode }) {
    const check = (text, loc) => {
      for (const [pattern, better] of WORDS) {
        const found = new RegExp(pattern, 'i').exec(text);
        if (found) report({ loc, message: `plain English: '${found[0]}' -> ${better}` });
      }
    };
    return {
      Program: () => sourceCode.getAllComments().forEach(({ value, loc }) => check(value, loc)),
      Literal: ({ value, loc }) => typeof value === 'string' && check(value, loc),
      TemplateElement: ({ value, loc }) => check(value.raw, loc),
    };
  },
};

export default tseslint.config(
  { ignores: ['**/dist/**', 'build/**', 'sdks/talos/bin/**', 'node_modules/**'] },
  js.configs.recommended,
  {
    files: ['**/*.ts'],
    extends: [tseslint.configs.recommendedTypeChecked],
    languageOptions: {
      parserOptions: {
        projectService: true,
        tsconfigRootDir: import.meta.dirname,
      },
    },
    rules: {
      '@typescript-eslint/consistent-type-imports': [
        'error',
        { fixStyle: 'inline-type-imports', disallowTypeAnnotations: false },
      ],
      '@typescript-eslint/no-floating-promises': 'error',
      '@typescript-eslint/no-misused-promises': [
        'error',
        { checksVoidReturn: { arguments: false, attributes: false } },
      ],
      '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true, allowBoolean: true }],
      '@typescript-eslint/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
      eqeqeq: 'error',
      'max-lines': ['error', { max: 400, skipBlankLines: true, skipComments: true }],
    },
  },
  {
    files: ['**/*.ts'],
    plugins: { 'prox-ops': { rules: { 'plain-words': plainWords } } },
    rules: { 'prox-ops/plain-words': 'error' },
  },
  ...directions,
  {
    files: ['driver/**/*.ts'],
    rules: {
      'no-restricted-syntax': [
        'error',
        ...LEAKS.map(([name, message]) => ({
          selector: `CallExpression > MemberExpression.callee[property.name='${name}']`,
          message,
        })),
      ],
    },
  },
  {
    files: ['test/**/*.ts'],
    rules: {
      // describe() and it() of mocha return nothing to await; assertions on promises are awaited by assert.rejects.
      '@typescript-eslint/no-unused-expressions': 'off',
      '@typescript-eslint/no-unsafe-assignment': 'off',
      '@typescript-eslint/no-unsafe-member-access': 'off',
      '@typescript-eslint/no-unsafe-argument': 'off',
      '@typescript-eslint/no-unsafe-call': 'off',
      '@typescript-eslint/no-unsafe-return': 'off',
      '@typescript-eslint/require-await': 'off',
    },
  },
  {
    files: ['**/*.js', '**/*.mjs'],
    languageOptions: {
      globals: {
        require: 'readonly',
        module: 'readonly',
        process: 'readonly',
        console: 'readonly',
        __dirname: 'readonly',
      },
    },
  },
);
