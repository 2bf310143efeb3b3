import { codeList } from './generated-part';

export interface Schema {
  type?: string | string[];
  description?: string;
  default?: unknown;
  enum?: unknown[];
  required?: string[];
  properties?: Record<string, Schema>;
  additionalProperties?: Schema | boolean;
  items?: Schema;
  anyOf?: Schema[];
  oneOf?: Schema[];
}

const FOR_VMS = ['prox-ops:proxmox', 'prox-ops:roles'];
/** No owner writes this section. */
const OF_EARLIER_RELEASES = 'prox-ops:adopted';
/** These follow the Proxmox provider, the image factory or Kubernetes, so only their keys are named. */
const FOREIGN = ['vm', 'customization', 'labelSelector'];
/** Editors complete longer lists, like the CPU types. */
const MOST_CHOICES = 8;

/** A section of Markdown for each `prox-ops:` key in the JSON Schema of the stack file. */
export function stackReference(file: Schema): string {
  const { properties = {}, required = [] } = file.properties?.config ?? {};
  const all = Object.entries(properties).filter(([name]) => name !== OF_EARLIER_RELEASES);
  const isSecret = ([, schema]: [string, Schema]): boolean => schema.properties?.secure !== undefined;
  const listed = new Map<string, string>();
  const sections = all
    .filter((one) => !isSecret(one))
    .flatMap(([name, schema]) => {
      const optional = FOR_VMS.includes(name) ? 'Required if a node has a VM' : 'Optional';
      const head = `## ${name}\n\n${required.includes(name) ? 'Required' : optional}. ${escaped(schema.description)}`;
      const lines = listOf(schema, name.replace('prox-ops:', ''), listed);
      return lines.length === 0 ? head : [head, lines.join('\n')];
    });
  const secrets = all.filter(isSecret).map(([name, { description }]) => `- \`${name}\`: ${escaped(description)}`);
  const how = '`npx prox-ops secrets set NAME` stores these in the stack file, encrypted.';
  return [...sections, '## Secrets', how, secrets.join('\n')].join('\n\n');
}

/** A nested list. @param listed the path at which each set of keys was listed first */
function listOf(schema: Schema, path: string, listed: Map<string, string>): string[] {
  const { properties = {}, required = [] } = mappingOf(schema) ?? {};
  return Object.entries(properties).flatMap(([key, inner]) => {
    const notes = [inner.type === 'array' ? 'a list' : '', required.includes(key) ? 'required' : code(inner.default)];
    const note = notes.filter(Boolean).join(', ');
    const line = `- \`${key}\`${note && ` (${note})`}: ${escaped(inner.description)}${choicesOf(inner)}`;
    const keys = Object.keys(mappingOf(inner)?.properties ?? {});
    if (keys.length === 0 || inner.description?.startsWith('Like ') === true) return line;
    const first = listed.get(keys.join());
    if (first !== undefined) return `${line} It has the keys of \`${first}\`.`;
    listed.set(keys.join(), `${path}.${key}`);
    if (FOREIGN.includes(key)) return `${line} The schema describes its keys: ${codeList(keys)}.`;
    return [line, ...listOf(inner, `${path}.${key}`, listed).map((below) => `  ${below}`)];
  });
}

/** The mapping that a key has itself, in each entry of its list, or under each name. */
function mappingOf(schema: Schema): Schema | undefined {
  if (schema.properties) return schema;
  const inner = [schema.additionalProperties, schema.items, ...(schema.anyOf ?? schema.oneOf ?? [])];
  return inner.map((one) => (typeof one === 'object' ? mappingOf(one) : undefined)).find(Boolean);
}

function choicesOf({ enum: choices = [], description = '' }: Schema): string {
  const isNew = choices.some((choice) => !description.includes(String(choice)));
  return isNew && choices.length <= MOST_CHOICES ? ` One of ${choices.map(code).join(', ')}.` : '';
}

function code(value: unknown): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return value === undefined || ['', '{}', '[]'].includes(text) ? '' : `\`${text}\``;
}

function escaped(text = ''): string {
  return text.replaceAll(/`[^`]*`|[<*]/g, (found) => (found.length > 1 ? found : `\\${found}`));
}
