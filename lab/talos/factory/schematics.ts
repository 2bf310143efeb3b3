import { createHash } from 'node:crypto';
import { parse, stringify } from 'yaml';

/** An invalid schematic. The message is the factory's response. */
export class SchematicError extends Error {}

interface Schematic {
  overlay?: { image: string; name: string; options?: Record<string, unknown> };
  owner?: string;
  customization: {
    extraKernelArgs?: string[];
    meta?: { key: number; value: string }[];
    systemExtensions?: { officialExtensions?: string[] };
    secureboot?: { includeWellKnownCertificates?: boolean };
    bootloader?: string;
  };
}

/** All valid fields, in the order in which the factory writes them. Unknown fields are errors. */
const FIELDS: Record<string, string[]> = {
  '': ['overlay', 'owner', 'customization'],
  overlay: ['image', 'name', 'options'],
  customization: ['extraKernelArgs', 'meta', 'systemExtensions', 'bootloader', 'secureboot'],
  'customization.systemExtensions': ['officialExtensions'],
  'customization.secureboot': ['enrollKeys', 'includeWellKnownCertificates'],
};

/**
 * Converts a schematic to its canonical YAML. Its id is the SHA-256 of that.
 * @throws SchematicError when the schematic is invalid.
 */
export function canonicalSchematic(text: string): {
  id: string;
  yaml: string;
  extensions: string[];
  kernelArgs: string[];
} {
  const schematic = read(text);
  const canonical = (canonicalize(schematic, '') ?? {}) as Record<string, unknown>;
  const yaml = stringify(
    { ...canonical, customization: canonical['customization'] ?? {} },
    { indent: 4, lineWidth: 0 },
  );
  const { systemExtensions, extraKernelArgs: kernelArgs = [] } = schematic.customization;
  return { id: sha256(yaml), yaml, extensions: systemExtensions?.officialExtensions ?? [], kernelArgs };
}

export function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

function read(text: string): Schematic {
  let found: unknown;
  try {
    found = parse(text) ?? {};
  } catch (error) {
    throw new SchematicError(`yaml: ${(error as Error).message.split('\n')[0]}`);
  }
  check(found, '');
  const schematic = found as Partial<Schematic>;
  return { ...schematic, customization: schematic.customization ?? {} };
}

function check(value: unknown, path: string): void {
  const fields = FIELDS[path];
  if (!fields || value === null || value === undefined) return;
  if (typeof value !== 'object' || Array.isArray(value))
    throw new SchematicError(`yaml: unmarshal errors:\n  cannot unmarshal ${path || 'document'} into a mapping`);
  for (const [key, child] of Object.entries(value)) {
    if (!fields.includes(key))
      throw new SchematicError(`yaml: unmarshal errors:\n  field ${key} not found in type schematic.Schematic`);
    check(child, path === '' ? key : `${path}.${key}`);
  }
}

/** Sorts the fields and removes empty ones, like Go's omitempty. */
function canonicalize(value: unknown, path: string): unknown {
  const fields = FIELDS[path];
  if (!fields || typeof value !== 'object' || value === null) return value;
  const entries = fields
    .map(
      (key) =>
        [key, canonicalize((value as Record<string, unknown>)[key], path === '' ? key : `${path}.${key}`)] as const,
    )
    .filter(([, child]) => !isEmpty(child));
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function isEmpty(value: unknown): boolean {
  return (
    value === undefined ||
    value === null ||
    value === '' ||
    value === false ||
    (Array.isArray(value) && value.length === 0)
  );
}
