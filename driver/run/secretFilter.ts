import { parse } from 'yaml';
import { pastedToken } from '../../config/values/secretKeys';
import { redactSecretShapes } from '@prox-ops/operations/runtime/secretShapes';

/** Shorter values are not redacted, because they could be common words. */
const SHORTEST = 12;
/** Minimum length of a part of a secret that is redacted. Messages may contain only parts, because they are cut. */
const FRAGMENT = 12;

/**
 * Redacts all known secrets and parts of them: in plain text, base64, hex or URL encoding, also across line breaks.
 * This is only a second line of defence: messages should not contain secrets in the first place.
 */
export class SecretFilter {
  private readonly fragments = new Set<string>();
  /** Commands register the same secrets again and again. */
  private readonly known = new Set<string>();

  /** Registers a secret. Ignores values with fewer than 12 characters. */
  add(value: string): void {
    if (this.known.has(value) || value.trim().length < SHORTEST) return;
    this.known.add(value);
    for (const form of secretForms(value)) {
      const { text } = plainText(form);
      for (let index = 0; index + FRAGMENT <= text.length; index += 1)
        this.fragments.add(text.slice(index, index + FRAGMENT));
    }
  }

  /** Registers an API token. Of a Proxmox token (USER@REALM!ID=UUID), only the UUID is secret. */
  addToken(token: string): void {
    this.add(/^[^=]+![^=]+=(.+)$/.exec(pastedToken(token))?.[1] ?? token);
  }

  /**
   * Registers the keys, tokens and passwords of a kubeconfig or talosconfig, but not its certificates and addresses.
   */
  addDocument(yaml: string): void {
    for (const value of secretValues(parse(yaml, { logLevel: 'error', prettyErrors: false }))) this.add(value);
  }

  /** Registers a value. Of a file or manifest only what may be a key, because its other words occur in messages. */
  addText(text: string): void {
    if (!text.trim().includes('\n')) return this.add(text);
    for (const [, value = ''] of text.matchAll(/(?:key|token|password|secret)["']?[ \t]*[:=][ \t]*(.+)/gi))
      this.add(value);
    for (const [word] of text.matchAll(/[\w+/=-]{20,}/g)) if (/\d/.test(word)) this.add(word);
  }

  /** Registers a URL whose path and query are a credential. Its host stays readable. */
  addUrl(url: string): void {
    if (!URL.canParse(url)) return this.add(url);
    const { pathname, search, searchParams, username, password, hash } = new URL(url);
    for (const part of [...pathname.split('/'), ...searchParams.values(), username, password, hash]) this.add(part);
    this.add(`${pathname}${search}`);
  }

  /** Registers environment variables that are credentials, judging by their names. */
  addEnvironment(environment: Readonly<Record<string, string | undefined>>): void {
    for (const [name, value] of Object.entries(environment))
      if (/(TOKEN|PASSWORD|PASSPHRASE|SECRET|_KEY)$|SECRET_ACCESS/.test(name) && value !== undefined)
        this.addToken(value);
  }

  /** Returns a copy with all strings redacted, including names of properties, and without undefined properties. */
  clean<T>(value: T): T {
    return this.cleaned(value) as T;
  }

  private cleaned(value: unknown): unknown {
    if (typeof value === 'string') return this.text(value);
    if (Array.isArray(value)) return value.map((item) => this.cleaned(item));
    if (value === null || typeof value !== 'object') return value;
    const defined = Object.entries(value).filter(([, item]) => item !== undefined);
    return Object.fromEntries(defined.map(([key, item]) => [this.text(key), this.cleaned(item)]));
  }

  private text(original: string): string {
    const shaped = redactSecretShapes(original);
    const { text, starts, ends } = plainText(shaped);
    let result = '';
    let from = 0;
    for (const [first, last] of this.found(text)) {
      result += `${shaped.slice(from, starts[first])}[secret]`;
      from = ends[last] ?? shaped.length;
    }
    return result + shaped.slice(from);
  }

  /** Positions of the first and last character of each secret. */
  private found(text: string): [number, number][] {
    const ranges: [number, number][] = [];
    for (let index = 0; index + FRAGMENT <= text.length; index += 1) {
      if (!this.fragments.has(text.slice(index, index + FRAGMENT))) continue;
      const last = ranges.at(-1);
      if (last && index <= last[1] + 1) last[1] = index + FRAGMENT - 1;
      else ranges.push([index, index + FRAGMENT - 1]);
    }
    return ranges;
  }
}

function secretValues(value: unknown, key = ''): string[] {
  if (typeof value === 'string') return /key|token|password|secret/i.test(key) ? [value] : [];
  if (Array.isArray(value)) return value.flatMap((item) => secretValues(item, key));
  if (value === null || typeof value !== 'object') return [];
  return Object.entries(value).flatMap(([name, item]) => secretValues(item, name));
}

/** All secrets of this process. Its whole output must pass this filter. */
export const secrets = new SecretFilter();

/** A decoded text, with the position of each character in the original. */
interface PlainText {
  text: string;
  starts: number[];
  ends: number[];
}

/** Encodings that are easy to undo: URL encoding, JSON escapes, white space. */
const ESCAPED = /%([0-9a-f]{2})|\\u00([0-9a-f]{2})|\\[nrt]|\\(["\\/])|\s+/gi;

/**
 * Undoes everything that could hide a secret from a search: URL encoding, JSON escapes, white space (such as a key in
 * several lines), and the alphabet of URL-safe base64.
 */
function plainText(original: string): PlainText {
  const plain: PlainText = { text: '', starts: [], ends: [] };
  let from = 0;
  for (const match of original.matchAll(ESCAPED)) {
    copy(plain, original, from, match.index);
    from = match.index + match[0].length;
    const code = match[1] ?? match[2];
    const character = code === undefined ? match[3] : String.fromCharCode(Number.parseInt(code, 16));
    if (character !== undefined && character.trim() !== '') put(plain, character, match.index, from);
  }
  copy(plain, original, from, original.length);
  return plain;
}

function copy(plain: PlainText, original: string, from: number, to: number): void {
  for (let index = from; index < to; index += 1) put(plain, original.charAt(index), index, index + 1);
}

function put(plain: PlainText, character: string, start: number, end: number): void {
  plain.text += character === '-' ? '+' : character === '_' ? '/' : character;
  plain.starts.push(start);
  plain.ends.push(end);
}

/**
 * All forms of a secret to search for: plain, decoded if it is base64, encoded as base64 at each alignment, and hex.
 */
export function secretForms(value: string): string[] {
  const plain = [value, ...decoded(value)].map((text) => text.replaceAll(/-----[A-Z ]+-----/g, ''));
  const texts = new Set([value, ...plain, ...plain.map((text) => text.trim())]);
  const bytes = [...texts].map((text) => Buffer.from(text));
  const encoded = bytes.flatMap((data) => [...[0, 1, 2].map((shift) => base64At(data, shift)), data.toString('hex')]);
  return [...plain, ...encoded, ...encoded.filter((text) => /^[0-9a-f]+$/.test(text)).map((hex) => hex.toUpperCase())];
}

function decoded(value: string): string[] {
  if (value.length < 24 || !/^[A-Za-z0-9+/=\s]+$/.test(value)) return [];
  const text = Buffer.from(value, 'base64').toString('utf8');
  return /^[\x20-\x7e\s]+$/.test(text) ? [text] : [];
}

/** The base64 characters that do not depend on the text around the data. @param shift offset of the data, modulo 3. */
function base64At(data: Buffer, shift: number): string {
  const text = Buffer.concat([Buffer.alloc(shift), data])
    .toString('base64')
    .replaceAll('=', '');
  const end = (shift + data.length) % 3 === 0 ? text.length : text.length - 1;
  return text.slice(shift === 0 ? 0 : shift + 1, end);
}
