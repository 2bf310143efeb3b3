import { z } from 'zod';
import { isDeepStrictEqual } from 'node:util';
import { meantKeys, problemsOf } from './rules/issues';
import { takeRemovedKeys } from '@prox-ops/operations/migrations/stackFile';
import { NO_PROXMOX, NO_ROLES } from './nodes/metal';
import { ConfigError, Problem } from './problem';
import { expandPatches, type ExpandedStackFile } from './reading/expand';
import { cleanStack } from './rules/cleanStack';
import { addDefaults, surprisingDefaults } from './reading/defaults';
import { decryptedValues } from './reading/sops';
import { isMapping, mapping, valueAt } from './reading/values';
import { inheritFromRoles } from './rules/roleKeys';
import { withProposals } from './rules/proposals';
import { withAnswerToValue } from './rules/wishes';
import { RULES } from './rules/index';
import { stackShape, STACK_KEYS, type NodeConfig, type StackConfig } from './schema';
import { secretShape } from '@prox-ops/operations/runtime/secretShapes';
import { metalNodeShape, nodeShape } from './shapes/nodes';
import { dnsLabel } from './shapes/scalars';

type Raw = Record<string, unknown>;

interface Inspected {
  /** Undefined if its shape is wrong. */
  config?: StackConfig;
  problems: Problem[];
}

interface Options {
  /** Pulumi has decrypted the values, so a secret in a patch does not mean that the file has it in plain text. */
  decrypted?: boolean;
  /** Whether sops decrypts patch files. If not, the encrypted ones are left out. Default: `decrypted`. */
  runsSops?: boolean;
}

/**
 * Validates raw configuration, with one property per key of the stack file.
 * @param directory of the stack file. Without it, patch files are left out.
 * @throws ConfigError with all problems.
 */
export function validate(raw: Raw, directory?: string, options?: Options): StackConfig {
  const { config, problems, undecrypted } = inspectConfig(raw, directory, options);
  if (!config || problems.length > 0) throw new ConfigError(problems);
  // The other files usually lack the same.
  if (undecrypted.length > 0) throw new ConfigError(undecrypted.slice(0, 1));
  return config;
}

/** All problems, and the configuration if its shape is right. If not, the rules check the valid parts. */
export function inspectConfig(typed: Raw, directory?: string, options: Options = {}): Inspected & ExpandedStackFile {
  const { decrypted = false, runsSops = decrypted } = options;
  const raw = cleanStack(typed);
  inheritFromRoles(raw);
  const removed = takeRemovedKeys(raw);
  const asProblems = (keys: typeof removed.refused): Problem[] =>
    keys.map(({ at, advice }) => new Problem(at, 'no such key', 'a removed key', advice));
  const surprises = [...asProblems(removed.harmless), ...surprisingDefaults(raw)];
  const isCopy = addDefaults(raw);
  const patches = expandPatches(raw, directory, runsSops);
  const wasEncrypted = (at: PropertyKey[]): boolean => decrypted || decryptedValues().has(String(valueAt(raw, at)));
  const secrets = plainSecrets(raw, []).filter(({ at }) => !at.includes('patches') || !wasEncrypted(at));
  const found = inspectClean(raw, secrets);
  const problems = withProposals(found.problems, raw)
    .filter((problem) => !isCopy(problem, found.problems))
    .map((problem) => patches.asWritten(withAnswerToValue(problem, raw)));
  return {
    ...patches,
    ...found,
    problems: [...asProblems(removed.refused), ...patches.problems, ...problems],
    doubts: [...patches.doubts, ...surprises],
  };
}

function inspectClean(raw: Raw, known: Problem[]): Inspected {
  const parsed = shapeOf(raw).safeParse(raw);
  if (parsed.success) {
    const broken = RULES.flatMap((rule) => rule.check(parsed.data));
    return { config: parsed.data, problems: [...known, ...broken] };
  }
  const shape = parsed.error.issues.flatMap((issue) => problemsOf(issue, raw));
  // A mistyped key is the only cause of whatever is said about the absence of the right one.
  const absent = parsed.error.issues.flatMap(meantKeys).filter((at) => valueAt(raw, at) === undefined);
  const problems = [...shape, ...known, ...problemsOfValidParts(raw)];
  return { problems: problems.filter(({ at }) => !absent.some((meant) => isDeepStrictEqual(meant, at))) };
}

/** Which keys are required depends on the nodes that have a VM. */
function shapeOf(raw: Raw): z.ZodType<StackConfig> {
  const shapes = Object.values(mapping(raw.nodes)).map(shapeOfNode);
  if (!shapes.includes(metalNodeShape)) return stackShape;
  const node = z.unknown().transform((value, { issues }) => {
    const parsed = shapeOfNode(value).safeParse(value);
    if (parsed.success) return parsed.data;
    issues.push(...(parsed.error.issues as z.core.$ZodRawIssue[]));
    return z.NEVER;
  });
  const mixed = stackShape.extend({ nodes: z.record(dnsLabel, node) });
  if (shapes.includes(nodeShape)) return mixed;
  const { proxmox, roles } = stackShape.shape;
  // A run validates the configuration again, which has the stand-in by then.
  const unlessStandIn = (value: unknown): unknown => (isDeepStrictEqual(value, NO_PROXMOX) ? undefined : value);
  return mixed.extend({
    proxmox: z.preprocess(unlessStandIn, proxmox.default(NO_PROXMOX)),
    roles: roles.default(NO_ROLES),
  });
}

function shapeOfNode(node: unknown): z.ZodType<NodeConfig> {
  return mapping(node).metal === undefined ? nodeShape : metalNodeShape;
}

/** Runs the rules whose sections all have the right shape. */
function problemsOfValidParts(raw: Raw): Problem[] {
  const usable = usableParts(raw);
  return RULES.filter(({ needs, everyNode }) => {
    const known = needs.every((section) => section in usable.config);
    return known && (usable.everyNode || !everyNode);
  }).flatMap((rule) => rule.check(usable.config as StackConfig));
}

/** Sections and nodes with the right shape, without their unknown keys. */
function usableParts(raw: Raw): { config: Partial<StackConfig>; everyNode: boolean } {
  const config: Raw = {};
  for (const section of STACK_KEYS.filter((key) => key !== 'nodes')) {
    const parsed = lenient(stackShape.shape[section], raw[section]);
    if (parsed.success) config[section] = parsed.data;
  }
  if (!isMapping(raw.nodes)) return { config, everyNode: false };
  const nodes = Object.entries(raw.nodes).map(([name, node]) => ({ name, parsed: lenient(shapeOfNode(node), node) }));
  config.nodes = Object.fromEntries(
    nodes.filter(({ parsed }) => parsed.success).map(({ name, parsed }) => [name, parsed.data]),
  );
  return { config, everyNode: nodes.every(({ parsed }) => parsed.success) };
}

/** Ignores unknown keys. */
function lenient(schema: z.ZodType, value: unknown): z.ZodSafeParseResult<unknown> {
  const first = schema.safeParse(value);
  if (first.success || !isMapping(value)) return first;
  const copy = structuredClone(value);
  for (const issue of first.error.issues) {
    if (issue.code !== 'unrecognized_keys') return first;
    for (const key of issue.keys) delete mapping(valueAt(copy, issue.path))[key];
  }
  return schema.safeParse(copy);
}

/** Secrets in plain text, anywhere in the configuration. */
export function plainSecrets(value: unknown, at: PropertyKey[]): Problem[] {
  if (typeof value === 'string') {
    const what = secretShape(value);
    if (what === undefined) return [];
    const sentence = `This looks like ${what}, and anyone who can read the file could use it. Encrypt it, or remove it.`;
    return [new Problem(at, 'no secret in plain text', `what looks like ${what}`, sentence)];
  }
  if (value === null || typeof value !== 'object') return [];
  return Object.entries(value).flatMap(([key, inner]) => plainSecrets(inner, [...at, key]));
}
