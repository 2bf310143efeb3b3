import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { aboutHost, concerns } from '@prox-ops/operations/runtime/findings/subject';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import type { ManualChange } from './manualChange';

/** A node whose VM was migrated away from an unavailable host can also stay where it is. Other findings are unchanged. */
export function withMigratedVm(finding: Finding, manualChanges: readonly ManualChange[]): Finding {
  const { code, node, message, next } = finding;
  const migration = manualChanges.find((one) => one.action === 'migrate' && one.node === node);
  const home = migration?.difference.wanted;
  if (code !== 'host-unavailable' || !migration || !home || !next || !concerns(finding, aboutHost(home)))
    return finding;
  const { keep } = migration.ways;
  return {
    ...finding,
    message: `${message} ${migration.message}`,
    next: keep ? person(`${keep.text}\nOtherwise, ${home} must work again. ${next.text}`) : next,
  };
}
