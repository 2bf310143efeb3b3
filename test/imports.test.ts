import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

const ROOT = join(__dirname, '..');
const GENERATED = /^(\..*|node_modules|dist|build|sdks)$/;
/** Static imports and re-exports, also of types, and `import()`. */
const IMPORT = /^(?:import |(?:import|export) [^;'=]*from )'([^']+)';|\bimport\('([^']+)'\)/gm;

/** The folder of an optional system has parts on several floors, as in eslint.config.mjs. The first match counts. */
const SYSTEM_FLOORS: [RegExp, string][] = [
  [/\/systems\/\w+\/client\//, 'clients'],
  [/\/systems\/(\w+\/)?steps\b/, 'storageSteps'],
  [/\/systems\/flux\//, 'checks'],
  [/\/systems\//, 'storage'],
];

function sourcesIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return GENERATED.test(entry.name) ? [] : sourcesIn(path);
    return path.endsWith('.ts') ? [path] : [];
  });
}

describe('imports', () => {
  const imports = new Map<string, string[]>();

  before(() => {
    for (const file of sourcesIn('')) {
      const found = [...readFileSync(join(ROOT, file), 'utf8').matchAll(IMPORT)];
      imports.set(
        file,
        found.map(([, from, late]) => from ?? late ?? ''),
      );
    }
    assert.ok(filesOf('operations/src/index.ts').includes('operations/src/lifecycle/steps.ts'));
  });

  function filesOf(file: string): string[] {
    return (imports.get(file) ?? [])
      .filter((name) => name.startsWith('.'))
      .map((name) => join(dirname(file), name.replace(/\.js$/, '')))
      .flatMap((path) => [`${path}.ts`, join(path, 'index.ts')].find((one) => imports.has(one)) ?? []);
  }

  it('form no circle, not even of types', () => {
    const circles: string[] = [];
    const seen = new Set<string>();
    const visit = (file: string, path: string[]): void => {
      if (path.includes(file)) circles.push([...path.slice(path.indexOf(file)), file].join(' -> '));
      if (seen.has(file)) return;
      seen.add(file);
      for (const next of filesOf(file)) visit(next, [...path, file]);
    };
    for (const file of imports.keys()) visit(file, []);
    assert.deepEqual(circles, []);
  });

  it('let only the named repairs and migrations edit the state', () => {
    const edit = /\b(changeState|changeWholeState|setInState|changeEntries)\(/;
    const editors = [...imports.keys()]
      .filter((file) => file.startsWith('driver/') && !file.endsWith('/stateChange.ts'))
      .filter((file) => edit.test(readFileSync(join(ROOT, file), 'utf8')));
    assert.deepEqual(new Set(editors.map(dirname)), new Set(['driver/engine/repairs', 'driver/migrations']));
  });

  it('let only one function start an update, because it passes the permissions to the steps', () => {
    const callers = [...imports.keys()]
      .filter((file) => file.startsWith('driver/'))
      .flatMap((file) => (readFileSync(join(ROOT, file), 'utf8').match(/\.up\(/g) ?? []).map(() => basename(file)));
    assert.deepEqual(callers, ['engine.ts']);
  });

  it('have each folder of operations in the table of CONTRIBUTING, below those that it imports', () => {
    const [, section = ''] = readFileSync(join(ROOT, '.github/CONTRIBUTING.md'), 'utf8').split(
      '| in `operations/src/`',
    );
    const [table = ''] = section.split('\n\n');
    const listed = [...table.matchAll(/^\| `(\w+)\/`/gm)].map(([, folder]) => folder);
    const folderOf = (file: string): string | undefined => {
      const folder = /^operations\/src\/(\w+)\//.exec(file)?.[1];
      return folder === 'systems' ? SYSTEM_FLOORS.find(([part]) => part.test(file))?.[1] : folder;
    };
    // That file is a part of index.ts, which alone imports it.
    const files = [...imports.keys()].filter((file) => folderOf(file) && !file.endsWith('/storedProviders.ts'));
    assert.deepEqual(new Set(listed), new Set(files.map(folderOf)));
    const rowOf = (file: string): number => listed.indexOf(folderOf(file));
    assert.deepEqual(
      files.filter((file) => filesOf(file).some((other) => rowOf(other) > rowOf(file))),
      [],
    );
  });

  it('reach an optional system only through an entry that is meant for them', () => {
    const entries: [entry: RegExp, importers: RegExp][] = [
      [/^flux\/index$/, /./],
      [/^\w+\/index$/, /^operations\/src\/systems\/storage\.ts$/],
      [/^\w+\/steps\/index$/, /^operations\/src\/systems\/steps\.ts$/],
      [/^\w+\/client\/index$/, /^(driver\/|operations\/src\/(clients\/session|step\/stepError)\.ts$)/],
      [/^\w+\/commands$/, /^driver\//],
    ];
    const inSystem = (path: string): string | undefined =>
      /^operations\/src\/systems\/(\w+\/.+?)(\.[jt]s)?$/.exec(path)?.[1];
    const systemOf = (path: string | undefined): string | undefined => path?.split('/')[0];
    const crossings = [...imports]
      .filter(([file]) => !file.startsWith('test/'))
      .flatMap(([file, names]) =>
        [...filesOf(file), ...names.map((name) => name.replace(/^@prox-ops\/operations\//, 'operations/src/'))]
          .flatMap((path) => inSystem(path) ?? [])
          .filter((target) => systemOf(target) !== systemOf(inSystem(file)))
          .map((target) => ({ file, target })),
      );
    assert.ok(crossings.some(({ file }) => file.startsWith('driver/')));
    assert.deepEqual(
      crossings.filter(({ file, target }) => !entries.find(([entry]) => entry.test(target))?.[1].test(file)),
      [],
    );
  });

  it("do not reach into this project's compiled code", () => {
    const isCompiled = (name: string): boolean => /^(\.|@?prox-ops).*\/(dist|build)\//.test(name);
    assert.deepEqual(
      [...imports.keys()].filter((file) => imports.get(file)?.some(isCompiled)),
      [],
    );
  });
});
