import assert from 'node:assert/strict';
import { inRun, withOverrides } from '../../../config/run/overrides';
import { settingsFrom } from '../../../driver/stack/settings';
import { production } from '../../support/stack-files';

const applied = (...given: string[]) => withOverrides(production(), settingsFrom(given));

describe('driver/stack/settings: settings of one run (--set)', () => {
  it('replace those of the stack file, and durations may have a unit', () => {
    const { linstor, rollout } = applied(
      'linstor.evacuationTimeout=45m',
      'linstor.settleTimeout=90',
      'linstor.guardEnabled=false',
      'linstor.controllerSelector=app.kubernetes.io/component=linstor-controller',
      'rollout.rebootMode=force',
      'rollout.nodeReadyTimeout=1h',
    );
    assert.deepEqual([linstor?.evacuationTimeout, linstor?.settleTimeout, linstor?.guardEnabled], [2700, 90, false]);
    assert.equal(linstor?.controllerSelector, 'app.kubernetes.io/component=linstor-controller');
    assert.deepEqual([rollout.rebootMode, rollout.nodeReadyTimeout], ['force', 3600]);
  });

  it('do not reach what the program builds, such as the storage pools of Piraeus', () => {
    const overrides = settingsFrom(['linstor.storagePool=other', 'rollout.leaseNamespace=other']);
    assert.deepEqual(inRun(production(), { instead: { overrides } }), production());
  });

  it('do not change other settings', () => {
    const before = production();
    const { rollout, ...after } = applied('rollout.maxRemediations=0');
    assert.deepEqual({ ...after, rollout: { ...rollout, maxRemediations: 2 } }, before);
    assert.equal(withOverrides(before, undefined), before);
  });

  it('add to a list, also when they are repeated', () => {
    const config = applied('rollout.acceptMissing=media/plex');
    const more = settingsFrom(['rollout.acceptMissing=w1:usb0, a/b', 'rollout.acceptMissing=c/d']);
    assert.deepEqual(withOverrides(config, more).rollout.acceptMissing, ['media/plex', 'w1:usb0', 'a/b', 'c/d']);
    assert.throws(() => applied('rollout.acceptMissing=plex'), /acceptMissing.*NAMESPACE\/NAME/);
    assert.throws(() => applied('rollout.operatorBudgets=kafka'), /expected a PodDisruptionBudget/);
  });

  it('are checked with the rules of the stack file', () => {
    for (const [given, expected] of [
      ['rollout.maxRemediation=1', /rollout.*maxRemediation/],
      ['rollout.rebootMode=soft', /rebootMode.*default, powercycle, force/],
      ['linstor.placeCount=13', /placeCount: .*13 nodes/],
    ] as const)
      assert.throws(() => applied(given), expected);
  });

  it('can only be of sections that define how nodes are replaced', () => {
    for (const given of ['roles.worker=1', 'rollout', 'rollout.=1', '=', 'rollout.maxRemediations='])
      assert.throws(() => settingsFrom([given]), /--set: .*SECTION.KEY=VALUE.*rollout, linstor/);
  });

  it('cannot add a section that the stack file does not have', () => {
    const config = production();
    delete config.linstor;
    assert.throws(() => withOverrides(config, { linstor: { settleTimeout: 1 } }), /linstor: .*no section/);
  });
});
