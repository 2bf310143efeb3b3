/**
 * `npm run test:mutations`: breaks each policy in all ways of policy-mutants.ts and runs the tests of its topic, which
 * must fail. Arguments: topics; default: all.
 */
import { join } from 'node:path';
import Mocha from 'mocha';
import { TOPICS } from '../../policies/pack';
import { type Mutation, MUTATION, MUTATIONS } from '../support/policy-mutants';

/** One process for all mutants: loading the tests takes much longer than running them. */
const mocha = new Mocha({ bail: true, timeout: 0, reporter: Mocha.reporters.Base }).cleanReferencesAfterRun(false);

/** Whether the tests of the policy fail. */
async function fails(policy: string, mutation?: Mutation): Promise<boolean> {
  process.env[MUTATION] = mutation === undefined ? '' : `${mutation} ${policy}`;
  return new Promise((resolve) => mocha.fgrep(policy).run((failures) => resolve(failures > 0)));
}

/** Policies that check options or the graph read nothing that is unknown in a preview. secret-marks reports nothing. */
const APPLIES: Record<Mutation, (policy: string) => boolean> = {
  silent: (policy) => policy !== 'secret-marks',
  reportsAll: (policy) => policy !== 'secret-marks',
  noReason: (policy) => policy !== 'secret-marks',
  acceptsUnknown: (policy) =>
    !['secret-marks', 'talos-secrets-protected', 'node-lifecycle-order', 'node-delete-before-replace'].includes(policy),
};

async function main(wanted: string[]): Promise<void> {
  const topics = Object.entries(TOPICS).filter(([topic]) => wanted.length === 0 || wanted.includes(topic));
  for (const [topic] of topics) mocha.addFile(join(__dirname, `${topic}.test.ts`));
  let [killed, survived] = [0, 0];
  for (const [topic, policies] of topics) {
    for (const { name } of Object.values(policies)) {
      if (await fails(name)) throw new Error(`The tests of ${name} fail without a mutation. Fix them first.`);
      for (const mutation of Object.keys(MUTATIONS) as Mutation[]) {
        if (!APPLIES[mutation](name)) continue;
        const noticed = await fails(name, mutation);
        if (noticed) killed += 1;
        else survived += 1;
        process.stdout.write(
          `${noticed ? 'noticed ' : 'SURVIVED'}  ${topic}  ${name}  ${mutation}: ${MUTATIONS[mutation]}\n`,
        );
      }
    }
  }
  // As mocha reports it, which .ci/slow counts.
  process.stdout.write(`\n  ${killed} passing\n  ${survived} failing\n`);
  process.exitCode = survived === 0 ? 0 : 1;
}

void main(process.argv.slice(2));
