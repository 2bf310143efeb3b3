import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import ts from 'typescript';
import { buildProgram } from '../../driver/cli/program';
import { ExitCode } from '../../driver/run/exit';
import { REPOSITORY } from '../support/stack-files';

const SNAPSHOT = join(__dirname, 'surface.txt');

/** The results of `prox-ops/driver` are also the types of `--json`, and `RunEvent` is that of the event log. */
const ENTRY_POINTS = {
  'prox-ops': join(REPOSITORY, 'build/components/index.d.ts'),
  'prox-ops/driver': join(REPOSITORY, 'build/driver/api/index.d.ts'),
};

/** config/schemas/stack.schema.json has their keys. */
const IN_SCHEMA = ['StackFile', 'StackFileNode'];

/** Hidden commands count, because the workflows of `ci init` call them. */
function commandLines(command: Command, path: string): string[] {
  const withChoices = (name: string, choices?: string[]): string => (choices ? `${name}=${choices.join('|')}` : name);
  const words = [
    ...command.registeredArguments.map((one) => `<${withChoices(one.name(), one.argChoices)}>`),
    ...command.options
      .map((one) => withChoices([one.short, one.long].filter(Boolean).join(','), one.argChoices))
      .sort(),
  ];
  return [
    [path, ...words].join(' '),
    ...command.commands.flatMap((inner) => commandLines(inner, `${path} ${inner.name()}`)).sort(),
  ];
}

function compiledTypes(): ts.Program {
  const options = { strict: true, lib: ['lib.es2023.d.ts'], module: ts.ModuleKind.Node16, types: [] };
  const host = ts.createCompilerHost(options);
  // The types of Pulumi and Kubernetes take seconds to read.
  host.fileExists = (file) => !/node_modules\//.test(file) && ts.sys.fileExists(file);
  return ts.createProgram(Object.values(ENTRY_POINTS), options, host);
}

/** A line for each export, and for each object or choice of values within it. */
function exportLines(): string[] {
  const program = compiledTypes();
  const checker = program.getTypeChecker();
  const exported = Object.entries(ENTRY_POINTS).flatMap(([module, file]) =>
    checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!).map((symbol) => ({
      name: symbol.name,
      path: `${module} ${symbol.name}`,
      type: checker.getDeclaredTypeOfSymbol(symbol),
    })),
  );
  const described = new Set(exported.map(({ type }) => type));

  function describeOnce(type: ts.Type, path: string): string[] {
    if (described.has(type)) return [];
    described.add(type);
    return describeType(type, path);
  }

  function describeType(type: ts.Type, path: string): string[] {
    if (type.isUnion()) {
      const values = type.types.flatMap((one) => (one.isStringLiteral() ? one.value : [])).sort();
      if (values.length > 0) return [`${path} = ${values.join(' | ')}`];
      return type.types.flatMap((one) => describeType(one, path + variantOf(one)));
    }
    if (checker.isArrayType(type)) return describeOnce(type.getNumberIndexType()!, `${path}[]`);
    if (!(type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection))) return [];
    const members = type.getProperties().filter(isPublic);
    members.sort((left, right) => left.name.localeCompare(right.name, 'en'));
    if (members.length === 0) return [];
    const names = members.map(({ name, flags }) => (flags & ts.SymbolFlags.Optional ? `${name}?` : name));
    return [
      `${path}: ${names.join(' ')}`,
      ...members.flatMap((one) =>
        describeOnce(checker.getTypeOfSymbol(one).getNonNullableType(), `${path}.${one.name}`),
      ),
    ];
  }

  function variantOf(type: ts.Type): string {
    const tag = type.getProperty('type') ?? type.getProperty('outcome');
    const value = tag && checker.getTypeOfSymbol(tag);
    return value?.isStringLiteral() ? `(${value.value})` : '';
  }

  function isPublic({ name, declarations: [declaration] = [] }: ts.Symbol): boolean {
    if (!declaration) return true;
    const isPrivate = ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier;
    return !isPrivate && !name.startsWith('#') && !program.isSourceFileDefaultLibrary(declaration.getSourceFile());
  }

  return exported
    .sort((left, right) => left.path.localeCompare(right.path, 'en'))
    .flatMap(({ name, path, type }) => {
      const lines = IN_SCHEMA.includes(name) ? [] : describeType(type, path);
      return lines.length > 0 ? lines : path;
    });
}

describe('the commands, exports and JSON fields that users rely on', () => {
  it('are those of test/docs/surface.txt', () => {
    const lines = [
      ...commandLines(buildProgram('0.0.0'), 'npx prox-ops'),
      ...Object.entries(ExitCode).map(([name, code]) => `exit code ${code}: ${name}`),
      ...exportLines(),
    ];
    const text = `${lines.join('\n')}\n`;
    if (process.env.PROX_OPS_WRITE_DOCS === '1') writeFileSync(SNAPSHOT, text);
    assert.equal(
      text,
      readFileSync(SNAPSHOT, 'utf8'),
      'If a name is gone, add a required action to the changelog. Then run: npm run surface',
    );
  });
});
