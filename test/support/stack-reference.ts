import { markdownTable } from './generated-part';
import { anchorFor } from './manual';

export interface Schema {
  type?: string | string[];
  description?: string;
  default?: unknown;
  const?: unknown;
  enum?: unknown[];
  minimum?: number | undefined;
  maximum?: number;
  required?: string[];
  properties?: Record<string, Schema>;
  additionalProperties?: Schema | boolean;
  items?: Schema;
  anyOf?: Schema[];
  oneOf?: Schema[];
}

const FOR_VMS = ['prox-ops:proxmox', 'prox-ops:roles'];
const isRare = ([key = '']: string[]): boolean => /^`vm\b/.test(key);

/** A section of Markdown for each `prox-ops:` key in the JSON Schema of the stack file. */
export function stackReference(file: Schema): string {
  const { properties = {}, required = [] } = file.properties?.config ?? {};
  const sections = Object.entries(properties).map(([name, schema]) => {
    const optional = FOR_VMS.includes(name) ? 'Required if a node has a VM' : 'Optional';
    const head = `## ${name}\n\n${required.includes(name) ? 'Required' : optional}. ${escaped(schema.description)}`;
    const keys = schema.properties?.secure
      ? []
      : rows(schema, '').sort((left, right) => +isRare(left) - +isRare(right));
    return keys.length === 0 ? head : `${head}\n\n${markdownTable([['key', 'type', 'default', 'meaning'], ...keys])}`;
  });
  const links = Object.entries(properties)
    .filter(([, schema]) => !schema.properties?.secure)
    .map(([name]) => `[${name.replace('prox-ops:', '')}](#${anchorFor(name)})`);
  return [`Sections: ${links.join(', ')}. The secrets follow them.`, ...sections].join('\n\n');
}

function rows(schema: Schema, path: string): string[][] {
  const { properties = {}, required = [], additionalProperties: values, items } = schema;
  const below = (key: string): string => (path === '' ? key : `${path}.${key}`);
  return [
    ...Object.entries(properties).flatMap(([key, inner]) => [
      [
        `\`${below(key)}\``,
        typeOf(inner),
        required.includes(key) ? 'required' : code(inner.default),
        escaped(inner.description),
      ],
      // Its keys are listed once, at the key that the description names.
      ...(inner.description?.startsWith('Like ') === true ? [] : rows(inner, below(key))),
    ]),
    ...(typeof values === 'object' ? rows(values, below('<name>')) : []),
    ...(items ? rows(items, `${path}[]`) : []),
    ...(schema.anyOf ?? schema.oneOf ?? []).flatMap((choice) => rows(choice, path)),
  ];
}

/** Editors complete longer lists, like the CPU types. */
const MOST_CHOICES = 8;

function typeOf(schema: Schema): string {
  const { items } = schema;
  const choices = schema.anyOf ?? schema.oneOf;
  // Ranges would make a choice of types unreadable.
  if (choices) return [...new Set(choices.map((choice) => typeOf({ ...choice, minimum: undefined })))].join(', or ');
  if (schema.const !== undefined) return code(schema.const);
  if (schema.enum && schema.enum.length <= MOST_CHOICES) return schema.enum.map(code).join(', ');
  if (items?.enum) return `list with any of ${typeOf(items)}`;
  if (items) return `list of ${plural(items)}${rangeOf(items)}`;
  return `${namesOf(schema).join(' or ')}${rangeOf(schema)}`;
}

function plural(items: Schema): string {
  const names = new Set((items.anyOf ?? items.oneOf ?? [items]).flatMap(namesOf));
  return [...names].map((name) => `${name}s`).join(' or ');
}

function namesOf({ type = 'value' }: Schema): string[] {
  return [type].flat().map((name) => name.replace('object', 'mapping').replace('integer', 'number'));
}

function rangeOf({ minimum, maximum }: Schema): string {
  if (minimum === undefined) return '';
  return maximum === undefined ? `, at least ${minimum}` : ` from ${minimum} to ${maximum}`;
}

function code(value: unknown): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return value === undefined || ['', '{}', '[]'].includes(text) ? '' : `\`${text}\``;
}

function escaped(text = ''): string {
  return text.replaceAll(/`[^`]*`|[<*]/g, (found) => (found.length > 1 ? found : `\\${found}`)).replaceAll('|', '\\|');
}
