import { checkOwnRules } from './ownRules';
import { checkPreset } from './preset';
import { Renovate } from './renovate';

async function main(renovate: Renovate): Promise<void> {
  await (await renovate.load('logger/index')).init();
  const checks = [checkPreset, checkOwnRules];
  let failing = 0;
  for (const check of checks)
    await check(renovate).catch((error: unknown) => {
      process.stderr.write(`FAILED  ${error instanceof Error ? error.message : String(error)}\n`);
      failing += 1;
      process.exitCode = 1;
    });
  // `.ci/slow` reads these lines, which mocha prints for the other suites.
  process.stdout.write(`\n  ${checks.length - failing} passing\n  ${failing} failing\n`);
}

void main(new Renovate(process.argv[2] ?? ''));
