import { StackView } from '../histories/edits';
import type { HistorySite } from '../histories/site';

/**
 * I19: the plan of each cluster, by VM id, because the nodes may have other names.
 * @returns a sentence if an adopted cluster gets other methods than a built one, or other blockers.
 */
export async function otherMethods(adopted: HistorySite, built: HistorySite): Promise<string | undefined> {
  const [found, wanted] = [await methodsOf(adopted), await methodsOf(built)];
  return found === wanted ? undefined : `I19: the adopted cluster gets ${found}, but a built one ${wanted}`;
}

async function methodsOf(site: HistorySite): Promise<string> {
  const [{ nodes }, plan] = [new StackView(site.text), await site.plan()];
  if (!plan) return 'no plan';
  const methods = plan.nodes.map(({ name, action }) => `${action} ${nodes[name]?.vmId ?? 'a node'}`);
  return JSON.stringify([...methods.sort(), ...new Set(plan.blockers.map(({ code }) => code).sort())]);
}
