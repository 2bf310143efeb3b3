import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { EXIT, LabError } from '../daemon/errors.js';

const CANDIDATES = ['Pulumi.lab.yaml', 'Pulumi.prod.yaml'];
const NODES = 'prox-ops:nodes';
const PROXMOX = 'prox-ops:proxmox';

/**
 * The stack file to use: `file`, or else the project's.
 * @throws LabError when the project has none.
 */
export function stackFileOf(projectDirectory: string, file?: string): string {
  const path =
    file ?? CANDIDATES.map((name) => join(projectDirectory, name)).find((candidate) => existsSync(candidate));
  if (path !== undefined) return path;
  throw new LabError(`${projectDirectory} has no stack file (${CANDIDATES.join(', ')}). Pass one with --stack-file`);
}

/** BASE when the stack file's Proxmox API is on a lab network 127.BASE.0.0/16, else undefined. */
export function baseOf(path: string): number | undefined {
  const { endpoint } = (config(path) as { [PROXMOX]?: { endpoint?: unknown } } | undefined)?.[PROXMOX] ?? {};
  const [, base] = /^https:\/\/127\.([1-9]\d*)\./.exec(String(endpoint)) ?? [];
  return base === undefined ? undefined : Number(base);
}

/**
 * Changes every lab address in a stack file to another network, and nothing else.
 * @returns whether it changed.
 */
export function moveToNetwork(path: string, base: number): boolean {
  const old = baseOf(path);
  if (old === undefined || old === base) return false;
  writeFileSync(path, textOf(path).replaceAll(new RegExp(`\\b127\\.${old}\\.`, 'g'), `127.${base}.`));
  return true;
}

/**
 * The node names in the stack file. The lab uses them to detect that the cluster is complete, and to accept faults for
 * nodes that do not exist yet.
 * @throws LabError when the file is missing or invalid.
 */
export function nodeNames(projectDirectory: string, file?: string): string[] {
  const path = stackFileOf(projectDirectory, file);
  const nodes: unknown = (config(path) as Record<string, unknown> | undefined)?.[NODES];
  const names = typeof nodes === 'object' && nodes !== null ? Object.keys(nodes) : [];
  if (names.length === 0)
    throw new LabError(`${path}: expected nodes in config.${NODES}, found ${describe(nodes)}`, EXIT.usage);
  return names;
}

function config(path: string): unknown {
  const document = parseDocument(textOf(path));
  const [problem] = document.errors;
  if (problem) throw new LabError(`${path} is not valid YAML: ${problem.message.split('\n')[0]}`, EXIT.usage);
  return (document.toJS() as { config?: unknown } | null)?.config;
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw new LabError(`stack file: ${(error as Error).message}. Pass another one with --stack-file`, EXIT.usage);
  }
}

function describe(value: unknown): string {
  return value === undefined ? 'nothing' : `${JSON.stringify(value)}`;
}
