import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { REPOSITORY } from './stack-files';

const TIME = /^\d\d:\d\d:\d\d /;

/** Whether these lines of a log appear depends on the speed of the machine, or on where the scheduler has put pods. */
const VARIES = /\bwaiting\b|Watching it|pods? to evict|^ *Flux: /i;

/** What prox-ops and kubectl print if a command takes a while. */
const SLOW = /^[A-Z].* …$|^Waiting for /;

/** What the systems report, with its indented lines. It depends on the moment at which they are asked. */
const SIGNS = /^(?:[\d:]{8} )?What the systems report about .*\n(?:(?:[\d:]{8} )? {2}.*\n)*/gm;

/** Values that differ from run to run, and their placeholders in a comparison. */
const MASKS: [RegExp, string][] = [
  [/[─┌┬┐├┼┤└┴┘│]/g, ' '],
  [/\b([0-9A-F]{2}:){31}[0-9A-F]{2}\b/g, 'FINGERPRINT'],
  [/\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, 'UUID'],
  [/-[bcdfghj-np-tv-z2-9]{5}\b/g, '-POD'],
  [/\b[0-9a-f]{8,}\b|(?<=-)[bcdf4-9]{7,10}(?=-POD)/g, '0'],
  [/\b(\d+m\d+s|\d+(\.\d+)?(ms|s|m| s| ms| min))\b/g, 'TIME'],
  [/\d+(\.\d+)? ([KM]i|[kM])B/g, 'SIZE'],
  // Where the scheduler has put pods.
  [/(?<=pod network )(to \S+|not probed: no CoreDNS pod on another node)| The same applies to [^.]+\./g, ''],
  [/\d+ warnings?:|! The pod shop\/debug has no controller[^.]+\.\s+Recreate it afterwards\./g, ''],
  // The request that fails first.
  [/GET \/\S+|etcd (members|status) \(\S+ error getting \w+/g, 'REQUEST'],
  [/\d+/g, '0'],
];

/** The complete output of some commands. It is kept in test/transcripts, where people read it. */
export class Transcript {
  private text = '';

  /** @param racy further lines of the log that may or may not appear. */
  constructor(
    private readonly name: string,
    private readonly racy?: RegExp,
  ) {}

  /** @param folder in which the commands ran. */
  add(heading: string, { code, output }: { code: number | null; output: string }, folder: string): void {
    const shown = output
      .replaceAll(dirname(folder), '~')
      .replaceAll(`${userInfo().username}@${hostname()}`, 'user@laptop')
      .replaceAll(`${userInfo().username} runs `, 'user runs ')
      .replaceAll(/^[A-Z].*, \d[\d.hms]+ …\n/gm, '')
      .replaceAll(/^npm warn .*\n/gm, '')
      .replaceAll(/ +$/gm, '');
    this.text += `${heading}\n${shown}${code === 0 ? '' : `[exit code ${code}]\n`}\n`;
  }

  /** PROX_OPS_WRITE_DOCS=1 writes the file instead. */
  assertUnchanged(): void {
    const [kept, actual] = ['test', '.prox-ops'].map((root) =>
      join(REPOSITORY, root, 'transcripts', `${this.name}.txt`),
    );
    const file = process.env.PROX_OPS_WRITE_DOCS === '1' ? kept! : actual!;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `${this.text.trimEnd()}\n`);
    assert.deepEqual(
      wordingOf(this.text, this.racy),
      wordingOf(existsSync(kept!) ? readFileSync(kept!, 'utf8') : '', this.racy),
      `The output has changed. Read ${actual}, and copy it to ${kept} if it is right.`,
    );
  }
}

/** For each command: its sentences in order, and the lines of its log in any order, because steps run in parallel. */
export function wordingOf(transcript: string, racy?: RegExp): { text: string[]; log: string[] }[] {
  return transcript.split(/^(?=\$ )/m).map((output) => {
    // A terminal breaks a line at another word if a value is longer.
    const joined = output.replaceAll(/\n {9,}/g, ' ').replaceAll(SIGNS, '');
    const lines = joined.split('\n').filter((line) => !SLOW.test(line));
    const log = lines.filter((line) => TIME.test(line)).map((line) => masked(line.replace(TIME, '')));
    return {
      text: masked(lines.filter((line) => !TIME.test(line)).join(' ')).split('. '),
      log: [...new Set(log.filter((line) => !VARIES.test(line) && !racy?.test(line)))].sort(),
    };
  });
}

function masked(text: string): string {
  const plain = MASKS.reduce((result, [pattern, mask]) => result.replaceAll(pattern, mask), text);
  return plain.replaceAll(/\s+/g, ' ').trim();
}
