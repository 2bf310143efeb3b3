import { type HealthReport, summariseChecks } from '@prox-ops/operations/checks/runner';
import { type Check, fail } from '@prox-ops/operations/cluster/check';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { Comparison } from '../../plan/drift/compare';

/** The report of `health` or `verify`, with the causes of what fails. */
export type DiagnosedReport = HealthReport & { causes?: Diagnosed[]; lacksApi?: true };

/** The report of `verify`. Its warnings do not make it fail. */
export type Verification = DiagnosedReport & { warnings?: Finding[] };

type Diagnosis = Pick<Comparison, 'facts' | 'causes'>;

/** A node that is down fails the report, also before Kubernetes has noticed it. */
export function diagnosedReport(report: HealthReport, causes: Diagnosed[]): DiagnosedReport {
  return causes.length === 0
    ? report
    : { ...report, ok: report.ok && !causes.some(({ cause }) => cause.isDown), causes };
}

/** The report while the Kubernetes API is down, when each check would only wait for its timeout. Undefined while it answers. */
export function withoutApi(checks: readonly Check[], { facts, causes }: Diagnosis): DiagnosedReport | undefined {
  if ('value' in facts.kubernetes) return undefined;
  const message = `No check could run, because the Kubernetes API does not answer (${facts.kubernetes.trouble}).`;
  const { trouble } = facts.kubernetes;
  const report = summariseChecks(
    checks.map(({ id, describe, how }) => ({ id, describe, how, result: fail(describe, trouble, message) })),
  );
  return { ...report, message, causes, lacksApi: true };
}
