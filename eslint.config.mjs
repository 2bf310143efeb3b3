import { readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { URL } from 'node:url';
import js from '@eslint/js';
import tseslint from 'typescript-eslint';

/**
 * Imports run in one direction (CONTRIBUTING.md):
 *   operations <- config <- components <- index.ts;  config <- driver, policies;  lab and tools import none of these.
 * Other folders import operations by the name of its package, never by a relative path.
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
  backend: '^@prox-ops/',
  lab: '^@prox-ops/(operations|driver)',
  tools: '^@(pulumi|pulumiverse|prox-ops)/',
};

/**
 * The floors of a folder, from the bottom (CONTRIBUTING.md). A folder may import only from floors below its own, so folders
 * on the same floor must not import each other.
 */
const FLOORS = {
  'operations/src': [
    ['runtime'],
    ['migrations'],
    ['talosForm'],
    ['clients'],
    ['cluster', 'manifests', 'scheduler', 'step'],
    ['deletion', 'workloads'],
    ['storage'],
    ['dataDisk', 'lease'],
    ['diagnosis'],
    ['node', 'vmOptions'],
    ['checks'],
    ['addOns', 'preflight'],
    ['etcd', 'vm'],
    ['storageSteps', 'verify'],
    ['drain'],
    ['guards'],
    ['lifecycle'],
    ['procedure'],
    ['methods'],
  ],
  driver: [
    ['run'],
    ['stack'],
    ['engine'],
    ['plan'],
    ['show'],
    ['policyCheck'],
    ['rollout'],
    ['features'],
    ['migrations'],
    ['cli', 'api'],
  ],
  config: [
    ['values'],
    ['problem'],
    ['reading'],
    ['shapes'],
    ['schema'],
    ['nodes', 'addOns', 'jsonSchema', 'stackFileType'],
    ['migrations'],
    ['releases', 'plan'],
    ['machines', 'planner'],
    ['patches', 'automation'],
    ['rules', 'failures'],
    ['validate', 'advice'],
    ['run'],
    ['load'],
  ],
  'driver/rollout': [['common', 'silences'], ['node', 'guards', 'cluster'], ['methods'], ['commands']],
  'driver/features': [
    ['adopt', 'firstBuild', 'orphans', 'power', 'secrets', 'verify'],
    ['init', 'inspect'],
    ['rebuild'],
    ['destroy'],
    ['backup'],
    ['automation'],
  ],
};

/** The folder of an optional system has parts on several floors. The first match counts. */
const SYSTEM_FLOORS = [
  [/^systems\/\w+\/client\//, 'clients'],
  [/^systems\/(\w+\/)?steps\b/, 'storageSteps'],
  [/^systems\/flux\//, 'checks'],
  [/^systems\//, 'storage'],
];

const ONLY_OPERATIONS = '^@prox-ops/(driver|lab)';

const ONE_WAY = 'imports run in one direction: CONTRIBUTING.md';

function restricted(files, ...patterns) {
  const named = patterns.map((regex) => ({ regex, message: ONE_WAY }));
  return { files, rules: { '@typescript-eslint/no-restricted-imports': ['error', { patterns: named }] } };
}

function outside(folder) {
  return [`^(\\.\\./)+(${FORBIDDEN[folder].join('|')})(/|$)`, FORBIDDEN_PACKAGES[folder] ?? ONLY_OPERATIONS];
}

/** Refuses an import of a higher floor. It resolves the path, because a subfolder may have the name of a floor. */
const floors = {
  create({ filename, report }) {
    const check = ({ source }) => {
      if (!source?.value?.startsWith('.')) return;
      for (const [root, levels] of Object.entries(FLOORS)) {
        const folderOf = (file) => {
          const path = relative(join(import.meta.dirname, root), file).split(sep);
          return SYSTEM_FLOORS.find(([part]) => part.test(path.join('/')))?.[1] ?? path[0].replace(/\.[jt]s$/, '');
        };
        const [from, to] = [filename, join(dirname(filename), source.value)].map(folderOf);
        if (from === to || from === '..' || to === '..' || from === 'index' || to.endsWith('.json')) continue;
        const [own, other] = [from, to].map((folder) => levels.findIndex((level) => level.includes(folder)));
        if (other < 0 || other >= own)
          report({ node: source, message: `${root}/${from} may import only from lower floors: CONTRIBUTING.md` });
      }
    };
    return {
      ImportDeclaration: check,
      ImportExpression: check,
      ExportNamedDeclaration: check,
      ExportAllDeclaration: check,
    };
  },
};

const directions = [
  ...Object.keys(FORBIDDEN).map((folder) => restricted([`${folder}/**/*.ts`], ...outside(folder))),
  // Lifecycle resources use operations/, but no other component and not the stack file.
  restricted(['components/lifecycle/**/*.ts'], '^\\.\\./', ...outside('components')),
];

/** Calls of the Automation API that write secrets where other users can read them. */
const LEAKS = [
  [
    'importStack',
    'it writes the state in plain text to a file that all users can read. Use importState of driver/engine/pulumi/pulumiCli.ts',
  ],
  [
    'setConfig',
    "it passes the value on the CLI's command line. Use standard input, like driver/features/secrets/proxmoxToken.ts",
  ],
];

const NO_LEAKS = LEAKS.map(([name, message]) => ({
  selector: `CallExpression > MemberExpression.callee[property.name='${name}']`,
  message,
}));

/** These work with credentials that belong to no stack, or are ports themselves. */
const WITHOUT_STACK = [
  'driver/engine/access/ports.ts',
  'driver/{cli/commands/inspect,plan/privileges}.ts',
  'driver/features/{adopt/adopt,backup/restore,init/access,inspect/read}.ts',
];

const ONLY_CLIENTS_OF_STACK = [
  'NewExpression[callee.name=/^(KubernetesClient|ProxmoxClient|ProxmoxWriter|TalosCli)$/]',
  'ImportSpecifier[imported.name=/^real(Clients|Clock|Deps)$/]',
  "ImportDeclaration[source.value=/clients.session$/] > ImportSpecifier[imported.name='connect']",
].map((selector) => ({ selector, message: 'A run gets its clock and its clients from clusterPorts(stack).' }));

/** Functions of `fs` that leave a part of a file after a failure. */
const DIRECT_WRITES = ['writeFile', 'appendFile', 'copyFile', 'cp', 'truncate', 'open'].flatMap((name) => [
  name,
  `${name}Sync`,
]);

const WRITE_DIRECTLY = [
  // The writer, and those that fill its drafts.
  'operations/src/runtime/files/{draft,replaceFile}.ts',
  'driver/{stack/keepLayout,features/backup/store,features/secrets/copy}.ts',
  // It copies a folder under another name, and then renames it.
  'driver/features/init/moveState.ts',
  // One checks its drafts and needs no space for them, and no one reads the file of the other.
  'config/run/state/{lastWhole,reserve}.ts',
  // Temporary files and pipes.
  'operations/src/{clients/secretFile,clients/secretPipes,runtime/processes/runFolder,runtime/processes/stopNote}.ts',
  'driver/{engine/locks/probe,engine/project/project,engine/state/stateFile,features/adopt/scratch}.ts',
  // The event log only grows, and GitHub's runner owns the files of a step.
  'driver/{run/runLog,features/automation/ci/job,show/report/stepSummary}.ts',
  // It opens a file only to read it.
  'operations/src/etcd/contents.ts',
];

const PLAIN_WORDS = JSON.parse(readFileSync(new URL('.ci/plain-words.json', import.meta.url), 'utf8'));
const WORDS = Object.entries(PLAIN_WORDS).map(([pattern, better]) => [new RegExp(pattern, 'i'), better]);

/** Names a phrase that readers stumble over, in comments and texts, with a better one. */
const plainWords = {
  create({ report, sourceCode }) {
    const check = (text, loc) => {
      for (const [pattern, better] of WORDS) {
        const found = pattern.exec(text);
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

/** The methods of the Talos client that send anything but one of its commands that only read. */
const TALOS_WRITES = readFileSync(new URL('operations/src/clients/talos.ts', import.meta.url), 'utf8')
  .split(/^ {2}(?=\S.*\()/m)
  .filter((method) => !method.startsWith('private ') && /this\.(write|run)\(/.test(method))
  .map((method) => /(\w+)\(/.exec(method)?.[1]);

/** Refuses a write to whatever machine has an address. */
const talosWrites = {
  create({ report, sourceCode: { parserServices } }) {
    const check = (owner, key) => {
      if (!TALOS_WRITES.includes(key.name)) return;
      const { declarations = [] } =
        parserServices.getTypeAtLocation(owner).getNonNullableType().getProperty(key.name) ?? {};
      if (declarations.some((one) => /clients\/talos(\.d)?\.ts$/.test(one.getSourceFile().fileName)))
        report({
          node: key,
          message: 'Use writeTo of operations/src/clients/talosWrites.ts, which compares the UUID.',
        });
    };
    return {
      MemberExpression: ({ object, property }) => check(object, property),
      'ObjectPattern > Property': ({ parent, key }) => check(parent, key),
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
        // One program for all files. The project service needs more memory than Node has by default.
        project: 'tsconfig.json',
        tsconfigRootDir: import.meta.dirname,
      },
    },
    rules: {
      '@typescript-eslint/consistent-type-imports': [
        'error',
        { fixStyle: 'inline-type-imports', disallowTypeAnnotations: false },
      ],
      '@typescript-eslint/no-floating-promises': 'error',
      // Node and Pulumi print an error with its cause, which has not passed the filter for secrets.
      'preserve-caught-error': 'off',
      '@typescript-eslint/no-misused-promises': [
        'error',
        { checksVoidReturn: { arguments: false, attributes: false } },
      ],
      '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true, allowBoolean: true }],
      '@typescript-eslint/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
      '@typescript-eslint/no-unused-vars': ['error', { ignoreUsingDeclarations: true }],
      eqeqeq: 'error',
      'max-lines': ['error', { max: 400, skipBlankLines: true, skipComments: true }],
    },
  },
  {
    files: ['**/*.ts'],
    plugins: { 'prox-ops': { rules: { floors, 'plain-words': plainWords, 'talos-writes': talosWrites } } },
    rules: { 'prox-ops/floors': 'error', 'prox-ops/plain-words': 'error' },
  },
  { files: ['{components,driver,operations}/**/*.ts'], rules: { 'prox-ops/talos-writes': 'error' } },
  ...directions,
  { files: ['driver/**/*.ts'], rules: { 'no-restricted-syntax': ['error', ...NO_LEAKS, ...ONLY_CLIENTS_OF_STACK] } },
  { files: WITHOUT_STACK, rules: { 'no-restricted-syntax': ['error', ...NO_LEAKS] } },
  {
    files: ['{backend,components,config,driver,operations,policies}/**/*.ts'],
    ignores: WRITE_DIRECTLY,
    rules: {
      'no-restricted-imports': [
        'error',
        ...['fs', 'fs/promises', 'node:fs', 'node:fs/promises'].map((name) => ({
          name,
          importNames: [...DIRECT_WRITES, 'createWriteStream', 'promises', 'default'],
          message:
            'Use operations/src/runtime/files/replaceFile.ts. For a temporary file, add yours to WRITE_DIRECTLY.',
        })),
      ],
    },
  },
  {
    files: ['test/**/*.ts', 'docs/examples/*.test.ts'],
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
  // A program is loaded only after the mocks are set.
  { files: ['docs/examples/*.test.ts'], rules: { '@typescript-eslint/no-require-imports': 'off' } },
  {
    files: ['**/*.js', '**/*.mjs', '**/*.cjs'],
    languageOptions: {
      globals: {
        require: 'readonly',
        module: 'readonly',
        process: 'readonly',
        console: 'readonly',
        __dirname: 'readonly',
        setInterval: 'readonly',
        clearInterval: 'readonly',
      },
    },
  },
);
