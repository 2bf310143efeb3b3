import type { z } from 'zod';
import { isMapping, valueAt } from '../values.js';
import type * as shapes from './runContextShape.js';
import { withNext } from '../words.js';

export type { ChangedInPlace, RunningCommand, StepSettings } from './runContextShape.js';

/**
 * Settings that a `prox-ops` command passes to the engines that it starts: the program (index.ts), its lifecycle steps
 * and the policies read it. A direct `pulumi up` has none, and then only the stack file counts. No secret is in it.
 */
export type RunContext = z.infer<typeof shapes.runContextShape>;
export type NodeInRun = z.infer<typeof shapes.nodeInRunShape>;
export type NodesInRun = Record<string, NodeInRun>;
/** One of its parts, such as `update`. */
export type PartOfRun<Name extends keyof RunContext> = NonNullable<RunContext[Name]>;

export type Environment = Readonly<Record<string, string | undefined>>;

const VARIABLE = 'PROX_OPS_RUN';

/** Every step asks for it several times. */
let last: { text: string; context: Readonly<RunContext> } | undefined;

/** @throws Error when the variable has something else than `runEnvironment` writes. */
export function runContext(env: Environment = process.env): Readonly<RunContext> {
  const text = env[VARIABLE] ?? '';
  if (text === '') return {};
  if (text !== last?.text) last = { text, context: parsed(text) };
  return last.context;
}

/** How the current update treats this node. */
export function nodeInRun(name: string, env: Environment = process.env): Readonly<NodeInRun> {
  return runContext(env).nodes?.[name] ?? {};
}

/** What this update keeps of the node, if it changes the node in place. */
export function keptInPlace({ change }: NodeInRun): shapes.ChangedInPlace | undefined {
  return change?.action === 'apply' ? change.kept : undefined;
}

/** Whether this is a preview for a plan. */
export function isPlanOnly(env: Environment = process.env): boolean {
  return runContext(env).preview?.planOnly === true;
}

const PARTS = ['instead', 'found', 'scope', 'preview', 'update'] as const;

/** Later contexts win, also for each field of a part and of a node. */
export function mergedContext(...contexts: RunContext[]): RunContext {
  const merged = Object.assign({}, ...contexts) as RunContext;
  for (const part of PARTS)
    if (merged[part]) merged[part] = Object.assign({}, ...contexts.map((context) => context[part])) as object;
  const nodes: NodesInRun = {};
  for (const [name, node] of contexts.flatMap((context) => Object.entries(context.nodes ?? {})))
    nodes[name] = { ...nodes[name], ...node, ...(node.found && { found: { ...nodes[name]?.found, ...node.found } }) };
  return { ...merged, ...(Object.keys(nodes).length > 0 && { nodes }) };
}

/** A run changes nothing in its plan, and passes current settings to the steps of its updates. */
export function isOfARun(env: Environment): boolean {
  return isPlanOnly(env) || runContext(env).update?.steps !== undefined;
}

function parsed(text: string): RunContext {
  let context: unknown;
  try {
    context = JSON.parse(text);
  } catch {
    context = text;
  }
  if (!isMapping(context)) throw invalid(VARIABLE, 'the JSON that prox-ops sets', 'other text');
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- zod would triple the time that --help needs to load
  const { runContextShape } = require('./runContextShape.js') as typeof shapes;
  const [issue] = runContextShape.safeParse(context).error?.issues ?? [];
  if (!issue) return context;
  const where = [VARIABLE, ...issue.path].join('.');
  if (issue.code === 'unrecognized_keys') throw invalid(where, 'only keys of this release', issue.keys.join(', '));
  throw invalid(where, issue.message, JSON.stringify(valueAt(context, issue.path)).slice(0, 80));
}

function invalid(where: string, expected: string, found: string): Error {
  const next = `unset ${VARIABLE}, and use the release of the project: npx prox-ops`;
  return new Error(withNext(`${where}: expected ${expected}, found ${found}.`, next, ' '));
}

/** The environment of an engine with that context. */
export function runEnvironment(context: RunContext): Record<string, string> {
  return { [VARIABLE]: JSON.stringify(context) };
}
