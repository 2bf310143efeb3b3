/*
 * What a value without quotes means for Pulumi, whose reader (go-yaml 3) follows neither YAML 1.1 nor 1.2.
 * test/programs/oneReading.test.ts compares this with the Pulumi CLI.
 */

export type PlainScalar = string | number | boolean | null;

const WHOLE = /^([-+]?)(0x[\da-f]+|0o[0-7]+|0b[01]+|0[0-7]*|[1-9]\d*)$/i;
const FRACTION = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i;
const DATE = /^(\d{4})-(\d\d?)-(\d\d?)(?:([Tt]| +)(\d\d?):(\d\d?):(\d\d?)(?:[.,](\d+))?(Z|[-+]\d\d:\d\d)?)?$/;

export function plainValue(text: string): PlainScalar {
  if (/^(|~|null|Null|NULL)$/.test(text)) return null;
  if (/^(true|True|TRUE|false|False|FALSE)$/.test(text)) return text.toLowerCase() === 'true';
  if (/^([-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))$/.test(text)) return NaN;
  if (text.startsWith('.')) return fraction(text.replaceAll(/(?<=\d)_(?=\d)/g, '')) ?? text;
  if (!/^[-+\d]/.test(text)) return text;
  const digits = text.replaceAll('_', '');
  return date(text) ?? whole(digits) ?? fraction(digits) ?? text;
}

/** A leading zero means octal. A number must fit into 64 bits. */
function whole(text: string): number | undefined {
  const [, sign, digits] = WHOLE.exec(text.replace(/^(0[bo])([-+])/, '$2$1')) ?? [];
  if (digits === undefined) return undefined;
  const value = BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n);
  return value === (sign === '' ? BigInt.asUintN(64, value) : BigInt.asIntN(64, value)) ? Number(value) : undefined;
}

function fraction(text: string): number | undefined {
  return FRACTION.test(text) && Number.isFinite(Number(text)) ? Number(text) : undefined;
}

/** Pulumi passes a date on as text, in the format of Go. */
function date(text: string): string | undefined {
  const [, year, month = '', day = '', between = '', hour = '', minute = '', second = '', part = '', zone] =
    DATE.exec(text) ?? [];
  if (year === undefined || /t/i.test(between) !== (zone !== undefined)) return undefined;
  const padded = (...numbers: string[]): string[] => numbers.map((number) => number.padStart(2, '0'));
  const moment = `${padded(year, month, day).join('-')}T${padded(hour, minute, second).join(':')}`;
  if (new Date(`${moment}Z`).toJSON() !== `${moment}.000Z`) return undefined;
  const offset = /[1-9]/.test(zone ?? '') ? zone?.replace(':', '') : undefined;
  const decimals = `.${part.slice(0, 9)}`.replace(/\.?0*$/, '');
  return `${moment.replace('T', ' ')}${decimals} ${offset ?? '+0000'} ${offset ?? 'UTC'}`;
}
