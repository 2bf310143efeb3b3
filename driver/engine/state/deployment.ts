import { randomUUID } from 'node:crypto';
import { UNKNOWN } from '@prox-ops/operations/lifecycle/diff';
import { inputsAfter, type PlannedResource } from '../pulumi/enginePlan';

/** A resource in an exported state file. */
export interface StateEntry {
  urn: string;
  type: string;
  custom: boolean;
  id?: string;
  inputs?: Record<string, unknown>;
  outputs?: Record<string, unknown>;
  parent?: string;
  protect?: boolean;
  provider?: string;
  dependencies?: string[];
  propertyDependencies?: Record<string, string[]>;
  [key: string]: unknown;
}

export interface Deployment {
  version: number;
  deployment: { resources?: StateEntry[]; secrets_providers?: unknown; [key: string]: unknown };
}

/** The key with which Pulumi marks special values in a state, and the value that marks a secret. */
const SIGNATURE = '4dabf18193072939515e22adb298388d';
const SECRET = '1b47061264138c4ac30d75fd1eb44270';

/** A secret, in the form that an exported plain-text state has. */
export function secret(value: unknown): object {
  return { [SIGNATURE]: SECRET, plaintext: JSON.stringify(value) };
}

/** Removes the marks of secrets from a value of a plain-text state. */
export function plain(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  const entries = value as Record<string, unknown>;
  if (entries[SIGNATURE] === SECRET && typeof entries['plaintext'] === 'string')
    return plain(JSON.parse(entries['plaintext']) as unknown);
  return Object.fromEntries(Object.entries(entries).map(([key, inner]) => [key, plain(inner)]));
}

/** Replaces encrypted secrets with their plain-text form. Secrets inside of a secret are not encrypted again. */
export function decryptedSecrets(value: unknown, decrypt: (ciphertext: string) => string): unknown {
  if (Array.isArray(value)) return value.map((inner) => decryptedSecrets(inner, decrypt));
  if (typeof value !== 'object' || value === null) return value;
  const entries = value as Record<string, unknown>;
  if (entries[SIGNATURE] === SECRET && typeof entries['ciphertext'] === 'string') {
    const text = decrypt(entries['ciphertext']);
    const inner = () => JSON.stringify(decryptedSecrets(JSON.parse(text), (plaintext) => plaintext));
    return { [SIGNATURE]: SECRET, plaintext: text.includes(SIGNATURE) ? inner() : text };
  }
  return Object.fromEntries(Object.entries(entries).map(([key, inner]) => [key, decryptedSecrets(inner, decrypt)]));
}

/** Encrypts the values that `secret` has made. Those that are encrypted stay as they are. */
export function encryptedSecrets(value: unknown, encrypt: (plaintext: string) => string): unknown {
  if (Array.isArray(value)) return value.map((inner) => encryptedSecrets(inner, encrypt));
  if (typeof value !== 'object' || value === null) return value;
  const entries = value as Record<string, unknown>;
  if (entries[SIGNATURE] === SECRET && typeof entries['plaintext'] === 'string')
    return { [SIGNATURE]: SECRET, ciphertext: encrypt(entries['plaintext']) };
  return Object.fromEntries(Object.entries(entries).map(([key, inner]) => [key, encryptedSecrets(inner, encrypt)]));
}

/** The provider's record of the Terraform state. It is valid only for outputs that the provider wrote itself. */
const TERRAFORM_RECORD = '__pulumi_raw_state_delta';

/**
 * Use this for outputs that were edited here: the provider refuses them with its old record, and accepts them without.
 */
export function editedOutputs(outputs: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(outputs).filter(([key]) => key !== TERRAFORM_RECORD));
}

/**
 * Outputs of a Talos resource as its provider stores them. Without the schema version, the provider reads them as
 * version 0, which had other properties.
 */
export function talosOutputs(id: string, outputs: Record<string, unknown>): Record<string, unknown> {
  return { ...outputs, id, __meta: JSON.stringify({ schema_version: '1' }) };
}

/** A state entry for a planned resource. The engine needs its dependencies to replace resources in the right order. */
export function entryFor(
  planned: PlannedResource,
  fields: Pick<StateEntry, 'id' | 'outputs'>,
  inputsBefore: Record<string, unknown> = {},
): StateEntry {
  const { urn, type, custom, parent, protect, provider, dependencies, propertyDependencies, replaceOnChanges } =
    planned;
  const inputs = inputsAfter(inputsBefore, planned.inputDiff);
  return {
    urn,
    type,
    custom,
    ...fields,
    inputs,
    ...(parent !== undefined && { parent }),
    ...(protect && { protect }),
    ...(provider !== undefined && { provider }),
    ...(replaceOnChanges && { replaceOnChanges }),
    dependencies,
    propertyDependencies,
  };
}

/** State entries of the stack, its components and providers. All other entries refer to them. */
export function skeletonEntries(planned: PlannedResource[]): StateEntry[] {
  return planned
    .filter(({ custom, type }) => !custom || type.startsWith('pulumi:providers:'))
    .map((resource) => {
      if (!resource.custom) return entryFor(resource, { outputs: {} });
      return entryFor(resource, { id: randomUUID(), outputs: inputsAfter({}, resource.inputDiff) });
    });
}

/** Removes dependencies on resources that the first update will create: the engine refuses a state that names them. */
export function withKnownDependencies(resources: StateEntry[]): StateEntry[] {
  const known = new Set(resources.map(({ urn }) => urn));
  return resources.map((resource) => withDependencies(resource, (urn) => known.has(urn)));
}

/** The resource with only these of its dependencies. A state may have null for an empty list. */
export function withDependencies(resource: StateEntry, isKept: (urn: string) => boolean): StateEntry {
  const kept = (urns?: string[] | null): string[] => (urns ?? []).filter(isKept);
  const properties = Object.entries(resource.propertyDependencies ?? {});
  const propertyDependencies = Object.fromEntries(properties.map(([key, urns]) => [key, kept(urns)]));
  return { ...resource, dependencies: kept(resource.dependencies), propertyDependencies };
}

/** Sets the provider's id in each provider reference. The plan of a new resource has no id there. */
export function withProviderIds(resources: StateEntry[]): StateEntry[] {
  const ids = new Map(resources.map(({ urn, id }) => [urn, id]));
  return resources.map((resource) => {
    const urn = resource.provider?.replace(/::[^:]*$/, '');
    return urn === undefined ? resource : { ...resource, provider: `${urn}::${ids.get(urn) ?? UNKNOWN}` };
  });
}

/** URNs of the parent, the provider and everything else that the resource needs. */
export function dependenciesOf(resource: StateEntry): string[] {
  const { parent, provider, dependencies = [], propertyDependencies = {} } = resource;
  // A provider reference is the URN of the provider and its id.
  const all = [
    parent,
    provider?.replace(/::[^:]*$/, ''),
    ...dependencies,
    ...Object.values(propertyDependencies).flat(),
  ];
  return all.filter((urn) => urn !== undefined);
}

/** Sorts entries as the engine requires it: parents and dependencies first. */
export function inDependencyOrder(resources: StateEntry[]): StateEntry[] {
  const known = new Map(resources.map((resource) => [resource.urn, resource]));
  const placed = new Set<string>();
  const result: StateEntry[] = [];
  const place = (resource: StateEntry): void => {
    if (placed.has(resource.urn)) return;
    placed.add(resource.urn);
    for (const urn of dependenciesOf(resource)) {
      const other = known.get(urn);
      if (other) place(other);
    }
    result.push(resource);
  };
  for (const resource of resources) place(resource);
  return result;
}

/** Whether some part of a value is known only after an update. */
export function hasUnknown(value: unknown): boolean {
  return JSON.stringify(value ?? null).includes(UNKNOWN);
}
