/**
 * Patterns of secrets. Each must match to the secret's end, because matches are replaced in all output. The stack
 * file's rules and the policies use this list too.
 */
const SHAPES: { what: string; pattern: RegExp }[] = [
  {
    what: 'a private key',
    pattern: /-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----[\s\S]*?(-----END [A-Z0-9 ]*PRIVATE KEY-----|$)/g,
  },
  { what: 'a kubeconfig', pattern: /\bclient-(key|certificate)-data:\s*\S+/g },
  { what: 'a talosconfig', pattern: /\bcontexts:[\s\S]*\bkey:\s*LS0t\S*/g },
  // PRIVATE KEY in the three alignments of base64, so that certificates do not match.
  {
    what: 'a private key in base64',
    pattern: /\bLS0tLS1CRUdJTi(?=[\w+/]{0,40}(?:UFJJVkFURS|QUklWQVRF|BSSVZBVE))[\w+/=-]*/g,
  },
  { what: 'a JSON Web Token', pattern: /\beyJ[\w-]{8,}\.eyJ[\w-]{8,}\.[\w-]*/g },
  {
    what: 'a Proxmox API token',
    pattern: /(?<![^\s"'])[^\s"']+@[^\s"']+![^\s"']+=[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/gi,
  },
  { what: 'an age key', pattern: /AGE-SECRET-KEY-1\w*/g },
  // Without the name of the header, a word is no secret: "Basic authentication".
  {
    what: 'an authorization header',
    pattern:
      /(?:(?<=[Aa]uthorization\W{1,4}(?:Bearer|Basic) )|(?<=\b(?:Bearer|Basic) )(?![A-Z]?[a-z-]{1,20}\.?(?![\w.~+/=-])))[\w.~+/=-]{12,}/g,
  },
  {
    what: 'a webhook with its secret',
    pattern: /(?<=\/api\/webhooks\/)\d+\/[^\s"'<>]+|(?<=\bhooks\.slack\.com\/services\/)[^\s"'<>]+/g,
  },
  { what: 'an AWS access key', pattern: /\b(AKIA|ASIA)[0-9A-Z]{16}\b/g },
  { what: 'a GitHub token', pattern: /\b(gh[pousr]_[A-Za-z0-9]{20,}|github_pat_\w{20,})/g },
  { what: 'a Slack token', pattern: /\bxox[abprs]-[\w-]{10,}/g },
  { what: 'a bootstrap token', pattern: /(?<![\w.-])[a-z0-9]{6}\.[a-z0-9]{16}(?![\w.-])/g },
  // A section of the stack file is one text of JSON. A URL ends with its string, whatever has an @ later.
  {
    what: 'credentials in a URL',
    pattern: /(?<=\b[a-z][a-z0-9+.-]*:\/\/)(?:(?!"[,}\]])[^/\s:@])+:(?:(?!"[,}\]])[^/\s@])+(?=@)/gi,
  },
];

/** Replaces the secrets in a text. */
export function redactSecretShapes(text: string): string {
  return SHAPES.reduce((result, { pattern }) => result.replaceAll(pattern, '[secret]'), text);
}

/** The text, or a description if it contains a secret. */
export function withoutSecret(text: string): string {
  const what = secretShape(text);
  return what === undefined ? text : `what looks like ${what}`;
}

/** The kind of secret in a text, if any. */
export function secretShape(text: string): string | undefined {
  return SHAPES.find(({ pattern }) => text.search(pattern) >= 0)?.what;
}
