const crlf = (text: string) => text.replaceAll('\n', '\r\n');
const utf16 = (text: string) => Buffer.from(`\ufeff${crlf(text)}`, 'utf16le');

/** The forms in which editors, Windows and password managers save the same text. */
export const SAVED_FORMS: Record<string, (text: string) => string | Buffer> = {
  CRLF: crlf,
  CR: (text) => text.replaceAll('\n', '\r'),
  'a BOM': (text) => `\ufeff${text}`,
  'a BOM and CRLF': (text) => `\ufeff${crlf(text)}`,
  'UTF-16': utf16,
  'UTF-16, big-endian': (text) => utf16(text).swap16(),
  'no last newline': (text) => text.trimEnd(),
  'blank lines around it': (text) => `\n${text}\n\n`,
  'spaces at the ends of its lines': (text) => text.replaceAll('\n', '  \n'),
};
