import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { mapping, type Mapping } from '../../config/reading/values';

/*
 * Reads what a source file refers to, without a compiler: the one that a project has may be old, and takes a second to load.
 * So it also finds the texts in comments. That is harmless, because only those count that lead to a file.
 */

export interface Reference {
  /** For a text with a variable part, what comes before that. */
  text: string;
  /** It is what `import`, `export from` or `require` loads. Any other text may be the path of a file that the program reads. */
  isImport: boolean;
  /** A variable part follows. */
  isPrefix: boolean;
}

/** Each quote may begin a text, so that an apostrophe in a comment hides nothing. */
const TEXT = /(?=(['"`])((?:(?!\1).){1,300})\1(\s*\+)?)/g;
const IMPORT = /\b(from|import|(import(\.meta\.resolve)?|require(\.resolve)?)\s*\(\s*(\/\*.*\*\/)?)\s*$/;

/** How an ES module names its folder. */
const OWN_FOLDER = /import\.meta\.dirname|(\w+\.)?dirname\((\w+\.)?fileURLToPath\(import\.meta\.url\)\)/g;

/** The characters before a text in which the word that imports it is searched. */
const BEFORE = 100;

export function referencesIn(source: string): Reference[] {
  const code = withRelativePaths(source);
  return [...code.matchAll(TEXT)].map(({ 2: whole = '', 3: plus, index }) => {
    const [text = '', variable] = whole.split('${');
    const isImport = IMPORT.test(code.slice(Math.max(0, index - BEFORE), index));
    return { text, isImport, isPrefix: variable !== undefined || plus !== undefined };
  });
}

/** Turns the usual ways to name a path next to the source into `'./path'`. */
function withRelativePaths(source: string): string {
  return source
    .replaceAll(OWN_FOLDER, '__dirname')
    .replaceAll(/\$\{__dirname\}\//g, './')
    .replaceAll(/__dirname\s*\+\s*(['"`])\//g, '$1./')
    .replaceAll(/__dirname((?:,\s*(?:'[^'\n]*'|"[^"\n]*"))+)/g, (_, list: string) => {
      const steps = [...list.matchAll(/'([^']*)'|"([^"]*)"/g)].map(([, single, double]) => single ?? double);
      return `\`./${steps.join('/')}\``;
    });
}

/** Reads a package.json, or a tsconfig.json with its comments and trailing commas. Empty if it is invalid. */
export function parseJsonSettings(text: string): Mapping {
  const plain = text
    .trim()
    .replaceAll(/("(?:\\.|[^"\\])*")|\/\/.*|\/\*[^]*?\*\//g, '$1')
    .replaceAll(/("(?:\\.|[^"\\])*")|,(?=\s*[\]}])/g, '$1');
  return mapping(orUndefined(() => JSON.parse(plain) as unknown));
}

/** All texts in a value, however deep. */
export function nestedTexts(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(nestedTexts) : [];
}
