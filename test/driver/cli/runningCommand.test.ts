import assert from 'node:assert/strict';
import { howToAccept, proxOps, remedyText } from '@prox-ops/operations/runtime/findings/remedy';
import { runningCommandOf } from '../../../driver/cli/action';

describe('the advice of a rollout', () => {
  const given = { stack: 'prod', replace: ['w1', 'w2'], set: ['rollout.acceptMissing=node/w3'], yes: true };
  const command = runningCommandOf('roll', given);
  const consent = '--set rollout.acceptMissing=node/w3';

  it('keeps what the user has allowed, in rollouts only', () => {
    assert.equal(proxOps('roll', command), `npx prox-ops roll ${consent} --stack prod`);
    assert.equal(proxOps('abort', command), 'npx prox-ops abort --stack prod');
  });

  it('adds a further consent to the same command', () => {
    const advice = `npx prox-ops roll ${consent} --replace w1 w2 --set rollout.acceptMissing=w1:memory --stack prod`;
    assert.equal(howToAccept(['w1:memory'], command), advice);
  });

  it('does not ask for another VM once a step has run', () => {
    assert.doesNotMatch(remedyText({ accept: ['continue', ['media/plex']] }, command), /--replace/);
  });

  it('does not combine a strategy with --replace, which the command refuses', () => {
    const inPlace = runningCommandOf('roll', { strategy: 'in-place', approveMajor: true });
    assert.equal(proxOps('roll', inPlace), 'npx prox-ops roll --strategy in-place --approve-major');
    assert.equal(proxOps('roll --replace w1', inPlace), 'npx prox-ops roll --approve-major --replace w1');
  });

  it('continues only the nodes that are left, once the rollout has begun', () => {
    const begun = { ...command, nodeFlags: ['--replace w2'], resumeFlags: ['--nodes w2'] };
    assert.equal(remedyText({}, begun), `run npx prox-ops roll ${consent} --nodes w2 --stack prod`);
    assert.equal(remedyText({ next: 'retry' }, begun), `run npx prox-ops roll ${consent} --replace w2 --stack prod`);
  });

  it('gives no node a new VM after an upgrade in place has stopped', () => {
    const inPlace = runningCommandOf('roll', { strategy: 'in-place' });
    assert.equal(proxOps('roll', inPlace), 'npx prox-ops roll --strategy in-place');
  });

  it('keeps the policy packs of a rollout, which plan does not take', () => {
    const withPack = runningCommandOf('roll', { policyPack: ['./mine'], parallel: 2 });
    assert.equal(proxOps('roll', withPack), 'npx prox-ops roll --parallel 2 --policy-pack ./mine');
    assert.equal(proxOps('plan', withPack), 'npx prox-ops plan --parallel 2');
  });

  it('quotes values for a shell', () => {
    const quoted = runningCommandOf('plan', { set: ['rollout.expendableVolumes=a/* b'] });
    assert.equal(proxOps('roll', quoted), "npx prox-ops roll --set 'rollout.expendableVolumes=a/* b'");
  });
});
