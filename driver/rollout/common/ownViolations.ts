import type { Preview } from '../../plan/rollPlan';
import { Blocked } from '../../run/exit';

/**
 * The preview for a run that only brings these nodes back. It shows the whole stack, but only a violation of one of these nodes
 * refuses it. The policies still judge whatever else its updates change.
 * @throws Blocked.
 */
export async function previewForNodes(
  names: readonly string[],
  policyPacks: string[],
  preview: (policyPacks: string[]) => Promise<Preview>,
): Promise<Preview> {
  try {
    return await preview(policyPacks);
  } catch (error) {
    const violations = error instanceof Blocked ? error.findings.filter(({ code }) => code === 'policy-violation') : [];
    if (violations.length === 0 || violations.some(({ node }) => node !== undefined && names.includes(node)))
      throw error;
    // The failed preview may have ended early for a second reason.
    return preview([]);
  }
}
