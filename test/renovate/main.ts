import { checkOwnRules } from './ownRules';
import { checkPreset } from './preset';
import { Renovate } from './renovate';

async function main(home: string): Promise<void> {
  const renovate = new Renovate(home);
  await checkPreset(renovate);
  await checkOwnRules(renovate);
}

main(process.argv[2] ?? '').catch((error: unknown) => {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
});
