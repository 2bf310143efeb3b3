/* Text that another tool would have replaced by a value. */

export type PlaceholderKind = 'variable' | 'template' | 'reference' | 'substitution' | 'example';

/** A form that begins with ^ is a placeholder only as a whole value, because a password may contain it. */
const FORMS: [PlaceholderKind, RegExp][] = [
  // envsubst, talhelper, Flux and Terraform: `${TOKEN}`.
  ['variable', /\$\{[^{}\n]*\}/g],
  // `$DB_PASS`, `$db_pass` and `$apitoken`, but no password like `$ecret1`.
  ['variable', /^\$([A-Z_][A-Z\d_]{2,}|[a-z]+(_[a-z\d]+)+|[a-z]*(password|passphrase|token|secret|key))$/g],
  // Go, Jinja and makejinja: `{{ .Token }}`, `{% if x %}`, `#{ token }#` and `#% if x %#`.
  ['template', /\{\{[^{}\n]*\}\}|\{%[^{}\n]*%\}|#\{[^{}\n]*\}#|#%[^%\n]*%#/g],
  // vals, 1Password, Bank-Vaults, Argo CD's plugin for Vault, and a value of sops without the rest of its file:
  // `ref+vault://a/b`, `op://a/b`, `vault:a/b#key`, `<path:a/b#key>` and `ENC[AES256_GCM,data:x]`.
  ['reference', /\b(secret)?ref\+\w+:\/\/\S*|^op:\/\/.+|^vault:\S+#\S+$|<path:[^<>\n]+>|ENC\[[^\]\n]*\]/g],
  // A shell and Kubernetes: `$(TOKEN)`.
  ['substitution', /\$\([^()\n]*\)/g],
  // From a guide: `<your token>`.
  ['example', /^<[\w -]+>$/g],
];

export interface Placeholder {
  kind: PlaceholderKind;
  /** Whether the text has nothing else, except `Bearer` or `Basic` before it. */
  isWhole: boolean;
}

export function placeholderIn(text: string): Placeholder | undefined {
  const [kind] = FORMS.find(([, pattern]) => text.trim().search(pattern) >= 0) ?? [];
  return kind && { kind, isWhole: /^((Bearer|Basic) *)?$/.test(withoutPlaceholders(text.trim()).trim()) };
}

export function withoutPlaceholders(text: string, instead = ''): string {
  return FORMS.reduce((rest, [, pattern]) => rest.replaceAll(pattern, instead), text);
}

/** What takes the place of a template or a variable in a patch. */
export const INSTEAD_OF_TEMPLATES =
  'Write the value itself, or use a variable of prox-ops: ${node.name}, ${node.host}, ${node.address}, ${node.ipv6}, ' +
  '${node.mac}, ${cluster.vip} or ${cluster.gateway}. ' +
  'Put a patch that only some nodes need into the list of their role, or into nodes.NAME.patches.';
