import { ClusterStack, ProxOpsError } from 'prox-ops/driver';

const [talos, stagingUrl, productionUrl] = process.argv.slice(2);

// The first Ctrl-C stops the run cleanly. The second one ends the script, and the run with it.
const stop = new AbortController();
process.once('SIGINT', () => stop.abort());

async function answers(url: string): Promise<boolean> {
  const response = await fetch(url, { signal: AbortSignal.timeout(10_000) }).catch(() => undefined);
  return response?.ok === true;
}

async function upgrade(name: string, url: string): Promise<void> {
  const stack = new ClusterStack({ stack: name, onWarning: console.warn });
  await stack.release({ talos });
  const result = await stack.roll({
    signal: stop.signal,
    confirm: (plan) => {
      console.log(plan.text);
      return true;
    },
    afterNode: () => answers(url),
    onEvent: (event) => {
      if (event.type === 'node.finished') console.log(`${name}: ${event.node} is ${event.outcome}`);
    },
  });
  if (result.outcome === 'paused' || result.outcome === 'incomplete')
    throw new Error(`${name} is not finished. ${result.message}`);
  // A repeated run may have had no node to change.
  if (!(await answers(url))) throw new Error(`${url} does not answer after the upgrade of ${name}.`);
}

async function main(): Promise<void> {
  if (!talos || !stagingUrl || !productionUrl) throw new Error('Arguments: TALOS_VERSION STAGING_URL PRODUCTION_URL');
  await upgrade('staging', stagingUrl);
  await upgrade('production', productionUrl);
}

main().catch((error: unknown) => {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = error instanceof ProxOpsError ? error.exitCode : 1;
});
