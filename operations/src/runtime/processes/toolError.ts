import { stripVTControlCharacters } from 'node:util';
import { uniqBy } from 'es-toolkit/array/uniqBy';
import { redactSecretShapes } from '../secretShapes.js';

/** Characters. */
const LONGEST = 2_000;
const ERROR = /(^|\s)(error|fatal|panic): /i;
/** Above a list of errors. */
const HEADING = /\berror.*:$/i;
/** Go programs print their usage and flags between two copies of an error. */
const HELP = /^Usage:.*\n(?:(?:[ \t].*|-.*|[A-Z][\w ]*:|.*\[(?:flags|command)\].*|)\n)*/gm;
/** A quoted line of YAML, whose value has no shape by which a secret could be recognized. */
const SECRET_VALUE = /(?<=^[ \t]*(?:- )?[\w.-]*(?:key|token|secret|password|passphrase|auth)\w*: )\S.*/gim;

/**
 * Why a program has failed: what it has printed from its first error on, or all of it if no line is marked as an error. The
 * cause can be in any of these lines, so only secrets, help and repetitions are left out.
 */
export function toolError(printed: string): string {
  const plain = `${stripVTControlCharacters(printed).replaceAll(/\r\n?/g, '\n')}\n`;
  const lines = redactSecretShapes(plain).replaceAll(SECRET_VALUE, '[secret]').replaceAll(HELP, '').split('\n');
  const first = lines.findIndex((line) => ERROR.test(line) || HEADING.test(line));
  const said = lines.slice(Math.max(first, 0)).filter((line) => line.trim() !== '');
  const distinct = uniqBy(said, (line) => line.replace(ERROR, '$1').trim());
  return shortened(distinct).trim();
}

export function toolErrorLine(printed: string): string {
  return toolError(printed).replaceAll(/\s+/g, ' ');
}

/** Lines of progress, which differ only in their numbers, go first. Then the middle goes: a cause opens or ends the text. */
function shortened(lines: string[]): string {
  const whole = lines.join('\n');
  if (whole.length <= LONGEST) return whole;
  const text = uniqBy(lines, (line) => line.replaceAll(/[\d.]+/g, '')).join('\n');
  return text.length <= LONGEST ? text : `${text.slice(0, LONGEST / 2)} […] ${text.slice(-LONGEST / 2)}`;
}
