import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { withNext } from '@prox-ops/operations/runtime/words';

/** The program's sources. The engine runs what `npm run build` made of them. */
const SOURCES = ['index.ts', 'components', 'config'];

/**
 * Why the compiled program must not run; undefined if no source changed after the build. Without this, an update would
 * silently ignore the change.
 * @param root the checkout.
 */
export function oldBuild(root: string): string | undefined {
  // The run has planned with this build, and must be able to finish its node.
  if (runContext().update?.isHeldToPlan) return undefined;
  const built = changedAt(join(root, 'build/tsconfig.product.tsbuildinfo'));
  const newer = SOURCES.flatMap((path) => files(root, path)).find((path) => changedAt(join(root, path)) > built);
  if (newer === undefined) return undefined;
  return withNext(
    `The update would ignore your change of ${newer}, because build/ is older. Nothing was changed.`,
    'npm run build',
    ' ',
  );
}

/** A missing file never changed. */
function changedAt(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

function files(root: string, path: string): string[] {
  const found = statSync(join(root, path), { throwIfNoEntry: false });
  if (!found) return [];
  if (!found.isDirectory()) return path.endsWith('.ts') ? [path] : [];
  return readdirSync(join(root, path)).flatMap((name) => files(root, join(path, name)));
}
