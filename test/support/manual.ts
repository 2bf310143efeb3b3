import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from './stack-files';

const FOLDER = join(REPOSITORY, 'docs');
const CODE_BLOCK = /^ *```[\s\S]*?^ *```$/gm;

/** File names of the pages of the manual. */
export function pages(): string[] {
  return readdirSync(FOLDER, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.md'));
}

export function readPage(page: string): string {
  return readFileSync(join(FOLDER, page), 'utf8');
}

/** The text from a heading to the next one of the same or a higher level. @throws Error unless one heading has the title */
export function section(page: string, title: string): string {
  const text = readPage(page);
  const headings = headingsOf(text);
  const [start, ...others] = headings.filter((heading) => heading.title === title);
  if (!start || others.length > 0) throw new Error(`docs/${page} must have exactly one heading '${title}'.`);
  const end = headings.find(({ index, level }) => index > start.index && level <= start.level);
  return text.slice(start.index, end?.index);
}

export function withoutCode(text: string): string {
  return text.replaceAll(CODE_BLOCK, (block) => ' '.repeat(block.length));
}

/** The anchors that GitHub gives to the headings of a text. */
export function anchorsOf(text: string): string[] {
  return headingsOf(text).map(({ title }) => anchorFor(title));
}

export function anchorFor(title: string): string {
  return title
    .toLowerCase()
    .replaceAll(/[^\w\s-]/g, '')
    .trim()
    .replaceAll(' ', '-');
}

function headingsOf(text: string): { title: string; level: number; index: number }[] {
  const headings = [...withoutCode(text).matchAll(/^(#+) (.+)$/gm)];
  return headings.map(({ 1: marks = '', 2: title = '', index }) => ({ title, level: marks.length, index }));
}
