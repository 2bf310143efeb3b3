import { isMap, LineCounter, parseDocument, type Document } from 'yaml';
import { z } from 'zod';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { Problem } from '../../config/problem';
import { cleanForm } from '../../config/reading/cleanForm';
import { isMapping, mapping, type Mapping } from '../../config/reading/values';
import { CAREFUL, noteDuplicateKeys } from '../../config/reading/yamlProblems';
import { meantKey, problemsOf, unknownKeyAt } from '../../config/rules/issues';
import { POLICY_SETTINGS, policyLevel } from '../../config/shapes/policies';
import type { TextProblem } from './misreadings';
import { atOffset, byLine, inFile, type FileProblem } from './stackDocument';

/** The level and the settings of each policy, by its name. */
export type PolicyConfig = Record<string, Mapping>;

/** What is known about the policies of the user's packs. */
export interface UsersPolicies {
  /** The JSON Schema of each setting, by the name of the policy. */
  settings: Map<string, Mapping>;
  /** Why a pack could not be asked for its policies. */
  unasked?: string | undefined;
}

export interface CheckedPolicies {
  builtIn: PolicyConfig;
  /** The entries for the user's packs. */
  others: PolicyConfig;
  /** Pulumi ESC environments, which Pulumi reads from the same file. */
  environments?: unknown;
  problems: FileProblem[];
  warnings: FileProblem[];
}

/** `all` is Pulumi's name for the level of every policy of a pack. */
const BUILT_IN = new Map<string, z.ZodRawShape>([...Object.entries(POLICY_SETTINGS), ['all', {}]]);

/**
 * Checks the text of `Pulumi.STACK.policies.json`. Returns its problems instead of throwing.
 * @param askPacks gets the names that are not built in, and is called only if there are any.
 */
export async function checkPolicyText(
  text: string,
  askPacks: (names: string[]) => Promise<UsersPolicies>,
): Promise<CheckedPolicies> {
  // JSON is YAML, and that parser knows the lines.
  const lines = new LineCounter();
  const document = parseDocument(text, { ...CAREFUL, schema: 'json', lineCounter: lines });
  const inText = (problem: TextProblem): FileProblem => atOffset(problem, lines);
  const content = jsonIn(text, document);
  if ('problem' in content) return { builtIn: {}, others: {}, problems: [inText(content.problem)], warnings: [] };
  const { environments, ...entries } = content.value;
  const foreign = Object.keys(entries).filter((name) => !BUILT_IN.has(name));
  const users = foreign.length > 0 ? await askPacks(foreign) : { settings: new Map<string, Mapping>() };
  const checked = Object.entries(entries).map(([name, entry]) => ({ name, ...checkEntry(name, entry, users) }));
  const unknown = foreign.filter((name) => !users.settings.has(name)).map((name) => unknownPolicy(name, users));
  const problems = [...(users.unasked === undefined ? unknown : []), ...checked.flatMap((one) => one.problems)];
  const configOf = (isBuiltIn: boolean): PolicyConfig =>
    Object.fromEntries(
      checked.filter(({ name }) => BUILT_IN.has(name) === isBuiltIn).map((one) => [one.name, one.value]),
    );
  const placed = (problem: Problem): FileProblem => inFile(problem, document, lines);
  return {
    builtIn: configOf(true),
    others: configOf(false),
    environments,
    problems: byLine([...repeatedKeys(document, text).map(inText), ...problems.map(placed)]),
    warnings: users.unasked === undefined ? [] : unknown.map(placed),
  };
}

function jsonIn(text: string, document: Document): { value: Mapping } | { problem: TextProblem } {
  try {
    const value: unknown = text.trim() === '' ? {} : JSON.parse(text);
    if (isMapping(value)) return { value };
    const found = Array.isArray(value) ? 'a list' : 'a single value';
    return { problem: { offset: 0, expected: 'policies by name, like { "host-loss": "mandatory" }', found } };
  } catch (error) {
    const { offset, cause } = syntaxError(text, document, String(error));
    return { problem: { offset, expected: 'JSON', found: cause, message: `This is not valid JSON: ${cause}.` } };
  }
}

/** What people type that JSON does not allow. */
const MISTAKES: [RegExp, string][] = [
  [/^<{7} /m, 'Git has left a merge conflict here. Keep one side, and delete the lines with <<<, === and >>>'],
  [/^```/m, 'this line is a Markdown fence. Remove the lines with ```'],
  [/\/[/*]|#/, 'it cannot have comments. Remove this one'],
  [/,\s*[\]}]/, 'the last entry of a list or mapping has a comma. Remove it'],
  [/['‘’“”„]/, 'text needs straight double quotes'],
  [/\u00a0/, 'this line has a non-breaking space. Type its spaces again'],
];

/** The message of `JSON.parse` quotes the file, and has no position for some errors. */
function syntaxError(text: string, document: Document, message: string): { offset: number; cause: string } {
  const withoutTexts = text.replaceAll(/"(?:[^"\\\n]|\\.)*"/g, (quoted) => '"'.repeat(quoted.length));
  const typed = MISTAKES.map(([pattern, cause]) => ({ offset: withoutTexts.search(pattern), cause }));
  const position = /at position (\d+)/.exec(message)?.[1] ?? document.errors[0]?.pos[0] ?? text.length;
  const offset = Math.min(Number(position), text.trimEnd().length);
  const other = { offset, cause: 'a quote, bracket, comma or colon is missing, or is in the wrong place' };
  return typed.find((one) => one.offset >= 0) ?? other;
}

/** `JSON.parse` keeps only the last value of a key. */
function repeatedKeys(document: Document, text: string): TextProblem[] {
  if (isMap(document.contents)) noteDuplicateKeys(document);
  return document.errors
    .filter(({ code }) => code === 'DUPLICATE_KEY')
    .map(({ pos: [offset] }) => {
      const key = /^"([^"]*)"/.exec(text.slice(offset))?.[1] ?? '';
      const message = `The key '${key}' occurs twice, and only the last one would count. Merge them.`;
      return { offset, expected: 'each key once', found: `'${key}' again`, message };
    });
}

function unknownPolicy(name: string, { settings, unasked }: UsersPolicies): Problem {
  const meant = meantKey(name.toLowerCase(), [...BUILT_IN.keys(), ...settings.keys()]);
  const [cause, usual] =
    unasked === undefined
      ? [
          `This entry has no effect, because there is no policy '${name}'.`,
          'Remove the entry. If the policy is in one of your packs, name that pack in prox-ops:policyPacks.',
        ]
      : [`This entry may have no effect, because the policy is not built in, and ${unasked}.`, 'Check its name.'];
  const next = meant === undefined ? usual : `Did you mean '${meant}'?`;
  return new Problem([name], 'the name of a policy', `'${name}'`, `${cause} ${next}`);
}

/** An entry is a level, or a mapping with a level and settings. */
function checkEntry(name: string, entry: unknown, users: UsersPolicies): { value: Mapping; problems: Problem[] } {
  const problemsIn = (shape: z.ZodType, value: unknown): Problem[] => {
    const outer = z.object({ [name]: shape });
    const issues = outer.safeParse({ [name]: value }).error?.issues ?? [];
    return issues.flatMap((issue) => problemsOf(issue, { [name]: value }, outer));
  };
  if (!isMapping(entry)) {
    const enforcementLevel = cleanForm(policyLevel, entry);
    return { value: { enforcementLevel }, problems: problemsIn(policyLevel, enforcementLevel) };
  }
  const builtIn = BUILT_IN.get(name);
  const keys = { enforcementLevel: policyLevel, ...(builtIn ?? declaredSettings(users.settings.get(name))) };
  const shape = (builtIn ? z.strictObject(keys) : z.looseObject(keys)).partial();
  const value = mapping(cleanForm(shape, entry));
  // A policy of the user may read a setting that it has not declared.
  const undeclared = builtIn ? [] : Object.keys(value).filter((key) => !(key in keys));
  const mistyped = undeclared.filter((key) => meantKey(key, Object.keys(keys)) !== undefined);
  const unknown = mistyped.map((key) => unknownKeyAt([name], key, Object.keys(keys)));
  return { value, problems: [...problemsIn(shape, value), ...unknown] };
}

/** Pulumi checks the schemas that zod cannot read. */
function declaredSettings(schemas: Mapping = {}): z.ZodRawShape {
  const shapes = Object.entries(schemas).map(([key, schema]): [string, z.ZodType] => {
    const shape = orUndefined(() => z.fromJSONSchema(mapping(schema)));
    const error = `expected a value that fits the policy's schema ${JSON.stringify(schema)}`;
    return [key, z.unknown().refine((value) => shape?.safeParse(value).success !== false, { error })];
  });
  return Object.fromEntries(shapes);
}
