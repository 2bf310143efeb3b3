import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { proxOps } from '../../../runtime/findings/remedy.js';
import { person } from '../../../runtime/findings/ways.js';

/** For the control plane whose address is the endpoint of the Kubernetes API. @param address its next one, unless it leaves. */
export function lostEndpoint(node: string, vmAddress: string, address: string | undefined): Finding {
  return findingsAbout('node').blocker('endpoint-lost', {
    node,
    object: `endpoint ${vmAddress}`,
    message: `The other nodes would lose the Kubernetes API, because they reach it at ${vmAddress}, and ${node} ${address === undefined ? 'leaves' : `moves to ${address}`}.`,
    next: person(
      `Undo this change, set cluster.vip or another cluster.endpoint, and run: ${proxOps('up')}\nThen repeat the change.`,
    ),
  });
}
