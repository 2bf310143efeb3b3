import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parse } from 'yaml';
import { REPOSITORY } from './stack-files';

export interface Step {
  id?: string;
  name?: string;
  if?: string;
  uses?: string;
  with?: Record<string, string | number | boolean>;
  run?: string;
  'working-directory'?: string;
  env?: Record<string, string>;
}

export interface Job {
  if?: string;
  needs?: string | string[];
  environment?: string;
  'runs-on': string;
  'timeout-minutes': number;
  permissions?: Record<string, string>;
  outputs?: Record<string, string>;
  env?: Record<string, string>;
  steps: Step[];
}

export interface Workflow {
  name: string;
  on: Record<string, unknown>;
  permissions?: Record<string, string>;
  env?: Record<string, string>;
  defaults?: { run: { 'working-directory'?: string } };
  jobs: Record<string, Job>;
}

const FOLDER = join(REPOSITORY, '.github/workflows');

let known: Record<string, Workflow> | undefined;

/** Every workflow, by file name without extension. */
export function workflows(): Record<string, Workflow> {
  known ??= Object.fromEntries(
    workflowFiles().map((file) => [basename(file, '.yaml'), parse(readFileSync(file, 'utf8')) as Workflow]),
  );
  return known;
}

function workflowFiles(): string[] {
  return readdirSync(FOLDER)
    .filter((name) => name.endsWith('.yaml'))
    .map((name) => join(FOLDER, name));
}

export type Context = Record<string, unknown>;

/** What `success()`, `failure()` and `cancelled()` return. */
export interface Status {
  failed?: boolean;
  cancelled?: boolean;
}

export interface Expressions {
  /** The text with every `${{ }}` in it evaluated. */
  text: (template: string, context: Context) => string;
  /** Whether a job or step runs. A condition without a status function also requires success. */
  condition: (condition: string | undefined, context: Context, status?: Status) => boolean;
}

const CONTEXTS = ['github', 'vars', 'secrets', 'needs', 'inputs', 'steps', 'runner', 'env'];

/** GitHub's own expression evaluator, imported dynamically because it is an ES module. */
export async function expressions(): Promise<Expressions> {
  const { data, Evaluator, Lexer, Parser } = await import('@actions/expressions');
  const evaluated = (expression: string, context: Context, { failed = false, cancelled = false }: Status = {}) => {
    const statuses: Record<string, boolean> = {
      always: true,
      cancelled,
      failure: failed && !cancelled,
      success: !failed && !cancelled,
    };
    const functions = Object.entries(statuses).map(([name, value]) => ({
      name,
      minArgs: 0,
      maxArgs: 0,
      call: () => new data.BooleanData(value),
    }));
    const whole = Object.fromEntries(CONTEXTS.map((name) => [name, context[name] ?? {}]));
    const values = JSON.parse(JSON.stringify(whole), data.reviver as (key: string, value: unknown) => unknown);
    const tree = new Parser(new Lexer(expression).lex().tokens, CONTEXTS, functions).parse();
    const known = new Map(functions.map((each) => [each.name, each]));
    return new Evaluator(tree, values as InstanceType<typeof data.Dictionary>, known).evaluate();
  };
  return {
    text: (template, context) =>
      template.replaceAll(/\$\{\{(.+?)\}\}/gs, (_, inner: string) => evaluated(inner, context).coerceString()),
    condition: (condition = 'success()', context, status = {}) => {
      const inner = condition.replace(/^\$\{\{(.+)\}\}$/s, '$1');
      const asks = /\b(always|cancelled|failure|success)\(\)/.test(inner);
      return truthy(evaluated(asks ? inner : `success() && (${inner})`, context, status));
    },
  };
}

function truthy(value: { coerceString: () => string }): boolean {
  return !['', 'false', '0'].includes(value.coerceString());
}
