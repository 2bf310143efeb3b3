import { apiServerDowngrades } from '../../preflight/rules/versions/apiServerDowngrade.js';
import { inOrderOfRun } from '../../preflight/rules/versions/orderOfRun.js';
import { upgraderFindings } from '../../preflight/rules/versions/otherUpgraders.js';
import { versionFindings, versionProblem, type VersionProblem } from '../../preflight/rules/versions/versions.js';
import { isDrained, waitsForCluster, partOf } from '../../runtime/contract/nodeChange.js';
import { refuseUnsupportedRelease } from '../directUpdate.js';
import { ifInService, ifItHasVm, type Question, type Rules, withApi } from '../rule.js';
import { followsStackFile } from '../../preflight/request.js';

const olderApiServers = withApi((request, state, { snapshot }, { unfinished, withOldVm = [] }) => {
  const changes = inOrderOfRun(request.changes, unfinished, withOldVm, snapshot);
  return apiServerDowngrades({ ...request, changes }, state, unfinished);
});

function ofVersions(kind: VersionProblem): Question {
  return withApi(({ changes }, state, { snapshot }, { unfinished, withOldVm = [] }) =>
    versionFindings(inOrderOfRun(changes, unfinished, withOldVm, snapshot), state, unfinished).filter(
      (finding) => versionProblem(finding, changes, state.nodes, unfinished) === kind,
    ),
  );
}

/** Only a direct `pulumi up` gives a step the next release. It asks the same before it configures or adds a node. */
const checkRelease = ifInService(ifItHasVm(refuseUnsupportedRelease));

/** Whether Talos, Kubernetes and etcd support the next release. */
export const VERSION_RULES = {
  'older API server on a new VM': {
    concerns: (change) => change.role === 'controlplane' && partOf(change) === undefined,
    commands: ['up', 'roll', 'rollback'],
    beforeRun: olderApiServers,
    beforeNode: checkRelease,
  },
  // The other blockers of an older release in place advise a new VM, which alone would not help.
  'older API server in place': {
    concerns: (change) => partOf(change) === 'control plane',
    commands: ['up', 'roll'],
    passedBy: ['unfinished node', 'ended drain'],
    hidesOthers: true,
    beforeRun: olderApiServers,
    beforeNode: checkRelease,
  },
  // The stack file asks for these versions. No unfinished node is the cause, and finishing it would install them.
  'unsupported release': {
    concerns: waitsForCluster,
    passedBy: ['rollback'],
    beforeRun: ofVersions('unsupported'),
    beforeNode: checkRelease,
  },
  // No other node can change before that one, and it may be why they are blocked.
  'release with which a node cannot finish': {
    concerns: waitsForCluster,
    passedBy: ['rollback'],
    hidesOthers: true,
    beforeRun: ofVersions('cannot finish'),
    beforeNode: checkRelease,
  },
  'release that undoes an update': {
    concerns: waitsForCluster,
    passedBy: ['rollback', 'unfinished node', 'ended drain'],
    beforeRun: ofVersions('undoes update'),
    beforeNode: checkRelease,
  },
  'version of etcd': {
    concerns: isDrained,
    passedBy: ['rollback'],
    beforeRun: 'by the driver',
    beforeNode: checkRelease,
  },
  'other upgraders': {
    concerns: (change) => change.release !== undefined && followsStackFile(change),
    passedBy: ['rollback', 'unfinished run'],
    beforeRun: withApi(({ changes }, { nodes, upgraders = [] }) => upgraderFindings(changes, nodes, upgraders)),
    beforeNode: checkRelease,
  },
} satisfies Rules;
