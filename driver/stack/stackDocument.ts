import { sortBy } from 'es-toolkit/array/sortBy';
import type { Mismatch } from '@prox-ops/operations/runtime/errors';
import { isCollection, isMap, isSeq, LineCounter, visit, type Alias, type Document, type Node } from 'yaml';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { meantKey, unknownKeyAt } from '../../config/rules/issues';
import { sizeProblems } from '../../config/rules/size';
import { Problem } from '../../config/problem';
import { mapping } from '../../config/reading/values';
import { contentOf, pairOf, readYaml } from '../../config/reading/yaml';
import { LOST_VALUE, misreadingsIn, yamlErrorText } from '../../config/reading/yamlProblems';
import type { StackConfig } from '../../config/schema';
import { SECRET_KEYS } from '../../config/values/secretKeys';
import { withoutSecret } from '@prox-ops/operations/runtime/secretShapes';
import { inspectConfig, plainSecrets } from '../../config/validate';
import { changedTexts, disputedValues, type TextProblem, unreadableText, withCause } from './misreadings';

const NAMESPACE = 'prox-ops';

/** Top-level keys of Pulumi in a stack file. */
const TOP_KEYS = ['config', 'encryptionsalt', 'encryptedkey', 'secretsprovider', 'environment'];

/** A problem in a stack file. */
export interface FileProblem extends Mismatch {
  /** Its name, if the problem is in another file of the stack. */
  file?: string;
  /** Starts at 1. Undefined if the problem has no position in the file. */
  line?: number;
  /** `prox-ops:nodes.k8s-ctrl-1.vmId` */
  path: string;
  /** Further nodes that have the same problem. */
  alsoFor?: string[];
}

export interface CheckedStack {
  document: Document;
  /** Undefined if the structure of the file is wrong. */
  config?: StackConfig;
  problems: FileProblem[];
  /** Empty patch files, and values that YAML readers disagree on, which have the meaning that Pulumi gives them. */
  warnings: FileProblem[];
  /** Relative to the stack file. */
  patchFiles: string[];
  /** Those of them that sops has encrypted. */
  encryptedFiles: string[];
  /** The encrypted patches that `config` lacks, because this machine lacks sops or the key. */
  undecrypted: FileProblem[];
  /** Finds a problem of `config` in the file. */
  locate: (problem: Problem) => FileProblem;
  /** The same for a path that starts at the top of the file, as it is written. */
  locateWritten: (problem: Problem) => FileProblem;
}

/**
 * Parses and checks a stack file. Returns its problems instead of throwing.
 * @param directory of the stack file. Without it, files that the stack file refers to are not checked.
 * @param runsSops whether sops decrypts patch files. If not, the encrypted ones are left out.
 */
export function checkStackText(text: string, directory?: string, runsSops = false): CheckedStack {
  const lines = new LineCounter();
  const { document, respelled } = readYaml(text, lines);
  const placed = (problem: Problem): FileProblem => inFile(problem, document, lines);
  const inText = (problem: TextProblem): FileProblem => atOffset(problem, lines);
  const unread = {
    document,
    warnings: [],
    patchFiles: [],
    encryptedFiles: [],
    undecrypted: [],
    locate: placed,
    locateWritten: placed,
  };
  const unreadable = unreadableText(text, document);
  if (unreadable) return { ...unread, problems: [inText(unreadable)] };
  const syntax = syntaxProblems(document, text).map(inText);
  // A file with a duplicate key can still be checked. After any other syntax error it cannot.
  if (document.errors.some(({ code }) => code !== 'DUPLICATE_KEY')) return { ...unread, problems: syntax };
  const content = resolved(document);
  if ('problem' in content) return { ...unread, problems: [...syntax, inText(content.problem)] };
  const inspected = contentProblems(content.value, directory, runsSops);
  const { config, problems, files, encryptedFiles, undecrypted, doubts, asWritten } = inspected;
  const inConfig = (problem: Problem): FileProblem => placed(fromTop(problem));
  const disputed = disputedValues(respelled);
  const located = [...problems.map((problem) => withCause(problem, disputed)), ...changedTexts(respelled, config)];
  return {
    document,
    ...(config && { config }),
    problems: byLine([...syntax, ...lostNegations(document, lines), ...located.map(placed)]),
    warnings: [...disputed.map(placed), ...lostValues(document).map(inText), ...doubts.map(inConfig)],
    patchFiles: files,
    encryptedFiles,
    undecrypted: undecrypted.map(inConfig),
    locate: (problem) => ({
      ...inConfig(asWritten(problem)),
      ...(problem.alsoFor.length > 0 && { alsoFor: problem.alsoFor }),
    }),
    locateWritten: placed,
  };
}

/** Resolves aliases. A few lines of them can expand to more data than fits into memory. */
function resolved(document: Document): { value: unknown } | { problem: TextProblem } {
  try {
    return { value: contentOf(document) };
  } catch (error) {
    const missing = aliasesOf(document).find((alias) => alias.resolve(document) === undefined);
    const [offset = 0] = (missing ?? aliasesOf(document)[0])?.range ?? [];
    const other = /Merge/.test(String(error)) ? '<< without a mapping' : 'aliases that expand to too much data';
    const found = missing ? 'one without an anchor before it. If a text starts with *, put it in quotes' : other;
    return { problem: { offset, expected: 'aliases that can be resolved', found } };
  }
}

/** YAML reads a leading `!` as a tag and drops it. The check would then pass exactly when it should fail. */
function lostNegations(document: Document, lines: LineCounter): FileProblem[] {
  const checks = document.getIn(['config', 'prox-ops:rollout', 'checks']);
  return (isSeq(checks) ? checks.items : []).flatMap((check, index) =>
    ['expr', 'command'].flatMap((key) => {
      const value = isMap(check) ? check.get(key, true) : undefined;
      if (value?.tag?.startsWith('!') !== true) return [];
      const { line } = lines.linePos(value.range?.[0] ?? 0);
      const path = `prox-ops:rollout.checks.${index}.${key}`;
      const message = 'The check would do the opposite, because YAML drops a ! at the start. Put the text in quotes.';
      return [
        { line, path, expected: 'quotes around text that starts with !', found: 'none, so YAML drops the !', message },
      ];
    }),
  );
}

/** A non-breaking space makes an unknown key, which has its own problem. */
function lostValues(document: Document): TextProblem[] {
  return misreadingsIn(document)
    .filter(({ message }) => message === LOST_VALUE.message)
    .map(({ offset }) => ({ offset, ...LOST_VALUE }));
}

function aliasesOf(document: Document): Alias[] {
  const found: Alias[] = [];
  visit(document, { Alias: (_, alias) => void found.push(alias) });
  return found;
}

/** Duplicate keys, and the first other error: the parser's further ones follow from it. */
function syntaxProblems(document: Document, text: string): TextProblem[] {
  const conflict = document.errors.length > 0 && /^<{7} /m.exec(text);
  if (conflict) {
    const message = 'Git has left a merge conflict here. Keep one side, and delete the lines with <<<, === and >>>.';
    return [{ offset: conflict.index, expected: 'YAML', found: 'a merge conflict', message }];
  }
  const broken = document.errors.find(({ code }) => code !== 'DUPLICATE_KEY');
  const tab = document.errors.find(({ code }) => code === 'TAB_AS_INDENT');
  const shown = tab ? [tab] : document.errors.filter((error) => error === broken || error.code === 'DUPLICATE_KEY');
  return shown.map(({ code, pos: [offset] }) => {
    const found = yamlErrorText({ code });
    if (code !== 'DUPLICATE_KEY')
      return { offset, expected: 'YAML', found, message: `This is not valid YAML: ${found}.` };
    const key = /^[^:\s]*(:[^:\s]+)?/.exec(text.slice(offset))?.[0] ?? '';
    const message = withoutSecret(`The key '${key}' occurs twice. Remove or rename one of them.`);
    return { offset, expected: 'each key once', found: withoutSecret(`'${key}' again`), message };
  });
}

/** Checks the values. Paths of problems start at the top of the file. */
function contentProblems(
  content: unknown,
  directory: string | undefined,
  runsSops: boolean,
): ReturnType<typeof inspectConfig> {
  const top = mapping(content);
  const settings = mapping(top.config);
  const raw: Record<string, unknown> = {};
  const problems = Object.keys(top)
    .filter((key) => !TOP_KEYS.includes(key))
    .map((key) => topKeyProblem(key, Object.keys(top)));
  for (const [key, value] of Object.entries(settings)) {
    const [namespace = '', name] = key.split(':');
    if (name === undefined)
      problems.push(
        new Problem(
          ['config', key],
          `a namespace (${NAMESPACE}:${key})`,
          `'${key}'`,
          `This key has no namespace. Write ${NAMESPACE}:${key}.`,
        ),
      );
    else if (namespace !== NAMESPACE) problems.push(...foreignKeyProblems(key, namespace, value));
    else if (name in SECRET_KEYS) problems.push(...secretProblems(key, value));
    else raw[name] = value;
  }
  const inspected = inspectConfig(raw, directory, { runsSops });
  // A section that is in the wrong place is not reported as missing, too.
  const misplaced = problems.map(({ at }) => String(at.at(-1)).split(':').at(-1));
  const hasNoConfig = top.config === undefined && problems.length > 0;
  const inside = inspected.problems.filter(
    ({ at: [section] }) => String(section) in raw || !(hasNoConfig || misplaced.includes(String(section))),
  );
  return { ...inspected, problems: [...problems, ...inside.map(fromTop), ...sizeProblems(settings)] };
}

/** @param keys all top-level keys, in the order of the file. */
function topKeyProblem(key: string, keys: string[]): Problem {
  const problem = unknownKeyAt([], key, TOP_KEYS);
  if (!key.startsWith(`${NAMESPACE}:`)) return problem;
  const between = keys.slice(keys.indexOf('config') + 1, keys.indexOf(key)).find((one) => TOP_KEYS.includes(one));
  const sentence =
    'This key belongs below the line `config:`. Indent it, and all that belongs to it, by two spaces.' +
    (between === undefined ? '' : ` Also move the line \`${between}:\` above \`config:\`.`);
  return new Problem(problem.at, problem.expected, problem.found, sentence);
}

function fromTop({ at: [section, ...rest], expected, found, sentence }: Problem): Problem {
  return new Problem(['config', `${NAMESPACE}:${String(section)}`, ...rest], expected, found, sentence);
}

/** Checks a key of another namespace. It belongs to Pulumi or a provider, unless `prox-ops` is misspelt. */
function foreignKeyProblems(key: string, namespace: string, value: unknown): Problem[] {
  const at = ['config', key];
  if (meantKey(namespace, [NAMESPACE]) === undefined) return plainSecrets(value, at);
  const sentence = `There is no namespace '${namespace}'. Did you mean '${NAMESPACE}'?`;
  return [new Problem(at, `a known namespace (did you mean '${NAMESPACE}'?)`, `'${namespace}'`, sentence)];
}

/** Checks that a secret is encrypted (`secure: v1:...`). Its value is never part of a message. */
function secretProblems(key: string, value: unknown): Problem[] {
  if (typeof mapping(value).secure === 'string') return [];
  const command = `secrets set ${key.replace(`${NAMESPACE}:`, '')}`;
  const expected = `a secret, as \`npx prox-ops ${command}\` writes it`;
  return [
    new Problem(
      ['config', key],
      expected,
      typeof value === 'string' ? 'plain text' : 'none',
      `This secret is not encrypted. Remove it from the file, and store it with: ${proxOps(command)}`,
    ),
  ];
}

export function atOffset({ offset, ...problem }: TextProblem, lines: LineCounter): FileProblem {
  return { line: lines.linePos(offset).line || 1, path: '', ...problem };
}

export function byLine(problems: FileProblem[]): FileProblem[] {
  return sortBy(problems, [({ line = 0 }) => line]);
}

/** Finds the line of a problem whose path starts at the top of the file. */
export function inFile(problem: Problem, document: Document, lines: LineCounter): FileProblem {
  const { at, expected, found, message, path } = problem;
  const offset = offsetOf(document.contents, at);
  return {
    ...(offset !== undefined && { line: lines.linePos(offset).line }),
    path: path.replace(/^config\./, ''),
    expected,
    found,
    message,
  };
}

/** Position of a key, or of its innermost parent that exists. */
function offsetOf(top: Node | null, at: PropertyKey[]): number | undefined {
  let node: unknown = top;
  let offset: number | undefined;
  for (const key of at) {
    const pair = pairOf(node, String(key));
    const next: unknown = pair ? pair.value : isCollection(node) ? node.get(key, true) : undefined;
    const place = pair ? (pair.key as Node) : (next as Node | undefined);
    if (!place?.range) break;
    offset = place.range[0];
    node = next;
  }
  return offset;
}
