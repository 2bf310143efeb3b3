import { type Difference, ofKind, stepOf } from '../../config/planner/differences';
import { upgradeSteps } from '../../config/releases/upgradePath';

/** For a node that gets a new Talos and a minor release of Kubernetes at once: the command that sets only the first of them. */
export function firstOfSeparateUpgrades(differences: Difference[]): string[] | undefined {
  const [[talos], [kubernetes]] = [ofKind(differences, 'talos'), ofKind(differences, 'kubernetes')];
  if (!talos || !kubernetes || stepOf(kubernetes) !== 'minor') return undefined;
  const [first, ...later] =
    upgradeSteps({ talos: talos.from, kubernetes: kubernetes.from }, { talos: talos.to, kubernetes: kubernetes.to }) ??
    [];
  return first && later.length === 1 ? ['release', first.talos, '--kubernetes', first.kubernetes] : undefined;
}
