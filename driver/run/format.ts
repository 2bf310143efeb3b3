import { stripVTControlCharacters } from 'node:util';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';

/** 0.4s, 12s, 3m05s, 1h02m */
export function duration(ms: number): string {
  if (ms < 10_000) return `${(ms / 1000).toFixed(1)}s`;
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${seconds}s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes}m${String(seconds % 60).padStart(2, '0')}s`;
  return `${Math.floor(minutes / 60)}h${String(minutes % 60).padStart(2, '0')}m`;
}

/** 1.5 GiB, 110 MiB */
export function bytesText(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = bytes < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log2(bytes) / 10));
  const value = bytes / 2 ** (10 * power);
  return `${value < 10 && power > 0 ? value.toFixed(1) : Math.round(value)} ${units[power]}`;
}

/** v1.11.3 -> v1.12.4, or only `to` if there is no difference. */
export function fromTo(from: string | undefined, to: string): string {
  // A node that is removed has no next release.
  return from === undefined || from === to || to === '' ? to || (from ?? '') : `${from} -> ${to}`;
}

/** An option as it is typed: `--max-nodes 2`. `--set` is repeated for each of its values. */
export function typedOption(name: string, value: unknown): string[] {
  const flag = `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
  if (value === true) return [flag];
  const words = [value].flat().map((one) => shellWord(typeof one === 'string' ? one : JSON.stringify(one)));
  return name === 'set' ? words.map((word) => `${flag} ${word}`) : [[flag, ...words].join(' ')];
}

/** Removes line breaks and control characters, which could move the cursor of a terminal or change its colours. */
export function printable(text: string): string {
  return stripVTControlCharacters(text)
    .replaceAll(/[\p{Cc}\p{Cf}\u2028\u2029]+/gu, ' ')
    .trimEnd();
}
