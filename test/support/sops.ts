import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';

/** It has the arguments and the exit codes of sops 3.13: 128 without a key, 51 for a file that was changed. */
const PROGRAM = `#!/bin/sh
[ "$1 $2 $3 $4 $5 $6" = '--decrypt --input-type yaml --output-type yaml --' ] || exit 1
[ -n "$SOPS_AGE_KEY" ] || exit 128
data=$(sed -n 's/^  mac: ENC\\[AES256_GCM,data:\\(.*\\),type:str\\]$/\\1/p' "$7")
[ -n "$data" ] || exit 51
printf %s "$data" | base64 -d
`;

/** A file that the stand-in for sops decrypts to this text. */
export function encrypted(text: string): string {
  return `sops:\n  mac: ENC[AES256_GCM,data:${Buffer.from(text).toString('base64')},type:str]\n`;
}

/** Call it in a suite. Each test starts with a stand-in for sops on PATH, and with its key. */
export function useSops(): void {
  const { PATH = '' } = process.env;
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'sops-'));
    writeFileSync(join(folder, 'sops'), PROGRAM, { mode: 0o755 });
    Object.assign(process.env, { PATH: `${folder}${delimiter}${PATH}`, SOPS_AGE_KEY: 'key' });
  });
  afterEach(() => {
    process.env.PATH = PATH;
    delete process.env.SOPS_AGE_KEY;
    rmSync(folder, { recursive: true });
  });
}
