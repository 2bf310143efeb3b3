import { checkOwnRules } from './ownRules';
import { checkPreset } from './preset';
import { Renovate } from './renovate';

async function main(renovate: Renovate): Promise<void> {
  await (await renovate.load('logger/index')).init();
  for (const check of [checkPreset, checkOwnRules])
    await check(renovate).catch((error: unknown) => {
      process.stderr.write(`FAILED  ${error instanceof Error ? error.message : String(error)}\n`);
      process.exitCode = 1;
    });
}

void main(new Renovate(process.argv[2] ?? ''));
