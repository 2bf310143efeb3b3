import { stripVTControlCharacters } from 'node:util';

/** As in the options of a mount, a kernel argument, or the query of a URL. */
const ASSIGNED_SECRET =
  /((?:pass(?:word|wd|phrase)?|secret|token|key|signature|credential)\\?["']?=\\?["']?)[^\s,;&"'\\]+/gi;
/** The kubelet prints the whole container, with its environment, in some errors. */
const CONTAINER_DUMP = /&Container\{.*\}/s;

/** The text of another system without secrets, and without what would control a terminal. It keeps its line breaks. */
export function safeText(text: string, redact: (text: string) => string): string {
  const plain = stripVTControlCharacters(text).replaceAll(/(?!\n)[\p{Cc}\p{Cf}\u2028\u2029]/gu, ' ');
  return redact(plain)
    .split('\n')
    .map((line) => line.replace(CONTAINER_DUMP, '[container]').replaceAll(ASSIGNED_SECRET, '$1[secret]'))
    .join('\n');
}
