import type { Schedule } from './schedule';

const at = (step: string, request: number, fault: Schedule['events'][number]['fault']): Schedule['events'][number] => ({
  step,
  request,
  fault,
});

/** Schedules that once lost data or a node, or left one out of service. Each title says what must not happen. */
export const NAMED: Record<string, Omit<Schedule, 'seed'>> = {
  'a control plane does not leave etcd with the VIP': { nodes: ['c1', 'c2', 'c3'], events: [] },
  'a laptop that sleeps during the checks before a change does not turn them off': {
    nodes: ['w3'],
    method: 'apply',
    manual: true,
    keepsDisks: true,
    events: [
      at('preflight w3', 22, { kind: 'sleep', seconds: 2400 }),
      at('roll', 1, { kind: 'bad machine', how: 'memory' }),
    ],
  },
  'no control plane leaves while the API server of a new one crashes': {
    nodes: ['c1', 'c2'],
    events: [at('deleting c1-drain', 1, { kind: 'bad machine', how: 'API server' })],
  },
  'a run that loses the API while it takes settings back does not leave Flux suspended in silence': {
    nodes: ['c2'],
    method: 'restart',
    keepsDisks: true,
    events: [
      at('roll back c2', 1, { kind: 'refused request' }),
      at('roll back c2', 5, { kind: 'silent', system: 'kubernetes', seconds: 400 }),
      at('roll', 1, { kind: 'bad machine', how: 'API server' }),
    ],
  },
  'a wrong storage pool does not disable the LINSTOR guard': {
    nodes: ['w2'],
    events: [at('deleting w2-drain', 1, { kind: 'wrong setting', what: 'storage pool' })],
  },
  'a missing LINSTOR section does not disable the LINSTOR guard': {
    nodes: ['w2'],
    events: [at('deleting w2-turn', 1, { kind: 'wrong setting', what: 'no LINSTOR section' })],
  },
  "data on a node's own disk is not deleted with its VM": {
    nodes: ['w1'],
    events: [at('deleting w1-evacuation', 1, { kind: 'local data', node: 'w1' })],
  },
  'a healthy new node is not deleted while Ceph recovers': {
    nodes: ['w1'],
    events: [at('creating w1-turn', 1, { kind: 'Ceph recovers', seconds: 400 })],
  },
  'a healthy new control plane is not rolled back because another one lost its power': {
    nodes: ['c1'],
    events: [at('creating c1-etcd', 1, { kind: 'power cut', node: 'c3', seconds: 1200 })],
  },
  'a healthy new control plane is not rolled back because someone sets the clock': {
    nodes: ['c2'],
    events: [at('creating c2-etcd', 19, { kind: 'clock', seconds: 400 })],
  },
  'a variable that was left in the shell does not disable the guards': {
    nodes: ['c1'],
    events: [at('roll', 1, { kind: 'wrong setting', what: 'teardown variable' })],
  },
  'a running node is not deleted because of an old state': {
    nodes: ['w1'],
    events: [at('roll', 1, { kind: 'old state', node: 'w1' })],
  },
  'a laptop that wakes up does not delete a node that a colleague has restored': {
    nodes: ['w1'],
    events: [
      at('deleting w1-evacuation', 3, { kind: 'colleague', command: 'abort' }),
      at('deleting w1-evacuation', 4, { kind: 'sleep', seconds: 2400 }),
    ],
  },
  'a VM that was moved to another host is not drained': {
    nodes: ['w1'],
    events: [at('deleting w1-turn', 1, { kind: 'by hand', what: 'move VM', node: 'w1' })],
  },
  'two runs do not replace the same node, even if someone unlocks the stack': {
    nodes: ['w1'],
    events: [
      at('deleting w1-drain', 2, { kind: 'by hand', what: 'unlock stack', node: 'w1' }),
      at('deleting w1-drain', 3, { kind: 'colleague', command: 'roll' }),
    ],
  },
  'a node that someone uncordoned is drained again before its VM is deleted': {
    nodes: ['w1'],
    events: [at('deleting w1-gate', 1, { kind: 'by hand', what: 'uncordon', node: 'w1' })],
  },
  'an unfinished control plane is finished, although it blocks another node': {
    nodes: ['c3', 'w3'],
    events: [
      at('deleting c3-etcd', 1, { kind: 'bad machine', how: 'boot' }),
      at('creating c3-config', 1, { kind: 'bad machine', how: 'kubelet' }),
    ],
  },
  'a healthy new node is not rolled back because the Kubernetes API was silent': {
    nodes: ['c1'],
    events: [at('creating c1-gate', 1, { kind: 'silent', system: 'kubernetes', seconds: 400 })],
  },
  'a node whose VM is missing is created, although other nodes must wait for its data': {
    nodes: ['w1', 'w2'],
    keepsDisks: true,
    events: [at('creating w1-vm', 1, { kind: 'kill', who: 'engine' })],
  },
  'a new node that is healthy after all keeps its release, although its rollback had begun': {
    nodes: ['c1'],
    events: [
      at('creating c1-config', 1, { kind: 'lost answer' }),
      at('deleting c1-gate', 5, { kind: 'refused write' }),
    ],
  },
  'a healthy new node is not rolled back because its rollback could not start': {
    nodes: ['w1'],
    events: [at('creating w1-gate', 1, { kind: 'silent', system: 'talos', seconds: 400 })],
  },
  'a volume that appears during the last check is not deleted': {
    nodes: ['w1'],
    keepsDisks: true,
    events: [
      at('deleting w1-evacuation', 1, { kind: 'power cut', node: 'w2', seconds: 400 }),
      at('deleting w1-gate', 23, { kind: 'local data', node: 'w1' }),
    ],
  },
  'the last replica of a Longhorn volume is not deleted while another one is rebuilt': {
    nodes: ['w1', 'w3'],
    longhorn: true,
    events: [at('creating w1-turn', 1, { kind: 'kill', who: 'both' })],
  },
  'nodes of an interrupted batch get a corrected configuration before they return to service': {
    nodes: ['w4', 'w1'],
    parallel: 2,
    events: [
      at('deleting w4-gate', 1, { kind: 'wrong setting', what: 'no LINSTOR section' }),
      at('creating w1-config', 1, { kind: 'kill', who: 'both' }),
    ],
  },
  'a node that was registered again during the last check is not deleted with its pods': {
    nodes: ['w1'],
    longhorn: true,
    rook: true,
    events: [
      at('deleting w1-gate', 17, { kind: 'sleep', seconds: 2400 }),
      at('roll', 1, { kind: 'by hand', what: 'delete node', node: 'w1' }),
    ],
  },
  'a drained node returns to service, although its missing Ceph disk blocks another node': {
    nodes: ['w2', 'w4'],
    rook: true,
    events: [at('roll', 1, { kind: 'old state', node: 'w4' })],
  },
  'a node whose reboot was interrupted can be returned to service, although it blocks the rollout of another node': {
    nodes: ['w1'],
    rook: true,
    events: [
      at('roll', 1, { kind: 'colleague', command: 'reboot', node: 'w4' }),
      at('roll', 2, { kind: 'kill', who: 'driver' }),
      at('roll', 3, { kind: 'sleep', seconds: 100 }),
      at('reboot', 95, { kind: 'kill', who: 'both' }),
    ],
  },
  'a node is finished after its run was killed on another machine, whose lock someone has to remove': {
    nodes: ['c2'],
    events: [
      at('roll', 1, { kind: 'colleague', command: 'roll' }),
      at('roll', 1, { kind: 'lost answer' }),
      at('creating c2-evacuation', 1, { kind: 'kill', who: 'engine' }),
    ],
  },
  'Flux stays suspended while another run replaces a node': {
    nodes: ['w2'],
    longhorn: true,
    events: [
      at('roll', 1, { kind: 'colleague', command: 'roll' }),
      at('creating w2-drain', 1, { kind: 'kill', who: 'driver' }),
    ],
  },
  'no node is drained while Flux runs, although a colleague has run prox-ops abort before the first one': {
    nodes: ['w1', 'w3'],
    events: [at('roll', 1, { kind: 'colleague', command: 'abort' })],
  },
  'no node is drained while Flux runs, although the run had to wait for another one that has resumed it': {
    nodes: ['w1'],
    keepsDisks: true,
    events: [
      at('deleting w1-turn', 1, { kind: 'local data', node: 'w1' }),
      at('roll', 1, { kind: 'colleague', command: 'roll' }),
    ],
  },
  'Flux does not stay suspended because the next run is blocked': {
    nodes: ['w3'],
    rook: true,
    events: [
      at('deleting w3-turn', 1, { kind: 'Ceph recovers', seconds: 45 }),
      at('writing Flux', 2, { kind: 'broken webhook', step: 'writing Flux', seconds: 3 }),
    ],
  },
  'a run that cannot resume Flux reports it': {
    nodes: ['w1'],
    events: [at('writing Flux', 2, { kind: 'refused write' })],
  },
  'a healthy new control plane is not rolled back because the run was paused while it joined etcd': {
    nodes: ['c1'],
    keepsDisks: true,
    rook: true,
    events: [at('creating c1-etcd', 22, { kind: 'sleep', seconds: 2400 })],
  },
  'a node in progress gets a corrected configuration before its replacement is resumed': {
    nodes: ['c2', 'w1'],
    events: [
      at('deleting c2-turn', 1, { kind: 'wrong setting', what: 'no LINSTOR section' }),
      at('deleting w1-turn', 25, { kind: 'by hand', what: 'restart VM', node: 'w1' }),
    ],
  },
  'a node in progress does not wait forever for another node whose corrected configuration was not applied': {
    nodes: ['w1', 'w3'],
    keepsDisks: true,
    longhorn: 'always-allow',
    events: [
      at('deleting w1-drain', 1, { kind: 'wrong setting', what: 'no LINSTOR section' }),
      at('writing Longhorn', 4, { kind: 'refused write' }),
      at('creating w3-gate', 1, { kind: 'by hand', what: 'restart VM', node: 'w1' }),
    ],
  },
  'a node whose corrected configuration was not applied does not block other nodes forever': {
    nodes: ['w1', 'w3'],
    keepsDisks: true,
    longhorn: 'always-allow',
    events: [
      at('deleting w1-drain', 1, { kind: 'wrong setting', what: 'no LINSTOR section' }),
      at('writing Longhorn', 4, { kind: 'refused write' }),
      at('deleting w3-turn', 1, { kind: 'by hand', what: 'restart VM', node: 'w1' }),
    ],
  },
  'a node whose VM is off is replaced, although a restored state does not know that it was in progress': {
    nodes: ['w3', 'w4'],
    keepsDisks: true,
    events: [
      at('creating w3-vm', 1, { kind: 'old state', node: 'w4' }),
      at('deleting w4-evacuation', 1, { kind: 'silent', system: 'kubernetes', seconds: 100 }),
      at('deleting w4-gate', 1, { kind: 'kill', who: 'driver' }),
    ],
  },
  'a node that someone has uncordoned is not rebooted with its pods': {
    nodes: ['w3'],
    method: 'upgrade',
    events: [at('evacuate w3', 1, { kind: 'by hand', what: 'uncordon', node: 'w3' })],
  },
  'Flux does not stay suspended after a rollout that a reboot has kept out': {
    nodes: ['w2'],
    method: 'reboot',
    longhorn: true,
    rook: true,
    events: [at('uncordon w2', 1, { kind: 'colleague', command: 'roll' })],
  },
  'Flux does not stay suspended because the next run finds an old state': {
    nodes: ['w4'],
    events: [
      at('deleting w4-turn', 1, { kind: 'kill', who: 'both' }),
      at('deleting w4-turn', 1, { kind: 'old state', node: 'w4' }),
    ],
  },
  'a Kubernetes update is resumed, although a wrong configuration has stopped the satellite of its node': {
    nodes: ['w1'],
    method: 'kubernetes',
    events: [
      at('preflight w1', 1, { kind: 'bad machine', how: 'kubelet' }),
      at('join w1', 1, { kind: 'wrong setting', what: 'no LINSTOR section' }),
    ],
  },
  'a control plane that has rebooted since it left etcd is not deleted with its new member': {
    nodes: ['c1'],
    events: [
      at('deleting c1-gate', 1, { kind: 'late', seconds: 45 }),
      at('deleting c1-gate', 1, { kind: 'by hand', what: 'restart VM', node: 'c1' }),
    ],
  },
  'control planes get their time in a shutdown, although the driver was suspended': {
    nodes: ['w2'],
    method: 'shutdown',
    ha: true,
    onBoot: true,
    events: [at('shutdown', 12, { kind: 'sleep', seconds: 100 })],
  },
  'a VM that was migrated away before the drain of its host keeps running': {
    nodes: ['c1'],
    method: 'host',
    longhorn: true,
    events: [at('host drain', 1, { kind: 'by hand', what: 'move VM', node: 'c1' })],
  },
  'Flux stays suspended while another run has the lease, although LINSTOR is silent': {
    nodes: ['w4'],
    keepsDisks: true,
    longhorn: true,
    rook: true,
    events: [
      at('creating w4-gate', 1, { kind: 'silent', system: 'linstor', seconds: 45 }),
      at('creating w4-evacuation', 1, { kind: 'kill', who: 'both' }),
    ],
  },
  'the only control plane is started again if the update of its VM fails': {
    nodes: ['c1'],
    method: 'restart',
    oneControlPlane: true,
    longhorn: 'always-allow',
    events: [at('roll back c1', 22, { kind: 'lost answer' }), at('roll', 1, { kind: 'bad machine', how: 'kubelet' })],
  },
  'Flux is suspended while interrupted settings are taken back': {
    nodes: ['w2'],
    method: 'restart',
    keepsDisks: true,
    longhorn: true,
    events: [
      at('roll', 1, { kind: 'Ctrl-C' }),
      at('writing Longhorn', 5, { kind: 'broken webhook', step: 'writing Longhorn', seconds: 45 }),
    ],
  },
  'Ctrl-C after interrupted settings were taken back resumes Flux': {
    nodes: ['w3'],
    method: 'apply',
    keepsDisks: true,
    longhorn: true,
    events: [at('configure w3', 1, { kind: 'kill', who: 'driver' }), at('roll back w3', 1, { kind: 'Ctrl-C' })],
  },
  'a node that is only rebooting does not get its settings unchecked': {
    nodes: ['c1'],
    method: 'apply',
    rook: true,
    events: [at('preflight c1', 1, { kind: 'by hand', what: 'restart VM', node: 'c1' })],
  },
  'a node that got pods during the trial of its settings is not rebooted': {
    nodes: ['w3'],
    method: 'staged',
    keepsDisks: true,
    rook: true,
    events: [at('etcd quorum w3', 1, { kind: 'by hand', what: 'delete node', node: 'w3' })],
  },
  'a node that Kubernetes does not list does not pass the health gate': {
    nodes: ['w3'],
    method: 'restart',
    events: [
      at('restore w3', 1, { kind: 'by hand', what: 'delete node', node: 'w3' }),
      at('roll', 1, { kind: 'bad machine', how: 'memory' }),
    ],
  },
  'a node that Kubernetes does not list does not pass the checks of a change without a drain': {
    nodes: ['w3'],
    method: 'apply',
    events: [
      at('health w3', 1, { kind: 'by hand', what: 'delete node', node: 'w3' }),
      at('roll', 1, { kind: 'bad machine', how: 'memory' }),
    ],
  },
  "a member of a batch does not wait for Longhorn's disk on the next one": {
    nodes: ['w1', 'w2'],
    parallel: 2,
    longhorn: 'always-allow',
    events: [at('roll', 11, { kind: 'old state', node: 'w2' })],
  },
  'the log announces the removal of a VM that an old state does not know': {
    nodes: ['w2'],
    keepsDisks: true,
    events: [at('roll', 22, { kind: 'old state', node: 'w2' })],
  },
  'a shutdown also stops a worker whose power returns meanwhile': {
    nodes: ['w3'],
    method: 'shutdown',
    events: [at('shutdown', 1, { kind: 'power cut', node: 'w2', seconds: 3 })],
  },
  'a second run does not record settings that the first one is trying': {
    nodes: ['c2'],
    method: 'apply',
    events: [
      at('roll', 3, { kind: 'colleague', command: 'roll' }),
      at('roll', 1, { kind: 'bad machine', how: 'kubelet' }),
    ],
  },
};
