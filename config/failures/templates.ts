import { withoutDecrypted } from '../reading/sops';
import type { Failure, PatchedMachine } from './machine';

/** Of Go templates (talhelper, Helm), Jinja, makejinja, envsubst and Terraform, and 1Password. */
const PLACEHOLDER = /\{\{.*\}\}|#\{.*\}#|\$\{[A-Za-z_][\w.:-]*\}|^op:\/\//;

/** Files, manifests, commands and secrets may have such text on purpose. */
const FREE_TEXT =
  /\b(contents?|manifest|pods?|args|command|env|environment|variables|password|passphrase|token|expression|rules)\b/i;

/** Settings that another tool would have filled in. */
export function unfilledTemplates({ documents, placeOf }: PatchedMachine): Failure[] {
  return documents
    .flatMap((document) => textsOf(document, typeof document['kind'] === 'string' ? [document['kind']] : []))
    .filter(([path, text]) => PLACEHOLDER.test(text) && !FREE_TEXT.test(path))
    .map(([path, text]): Failure => {
      const setting = withoutDecrypted(path);
      return {
        certain: 'never',
        at: placeOf(JSON.stringify(text)),
        expected: `a value in ${setting}`,
        found: 'a template or a variable',
        message: (nodes) => `${nodes} would get the text of ${setting} as it is, because templates are not filled in.`,
        remedy: 'Write the value itself. For one that differs by node, use nodes.NAME.patches.',
      };
    });
}

function textsOf(value: unknown, path: string[]): [path: string, text: string][] {
  if (typeof value === 'string') return [[path.join('.'), value]];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => textsOf(inner, Array.isArray(value) ? path : [...path, key]));
}
