import type { KubernetesPart, NodeAction } from '../../operations/src/runtime/contract/nodeChange';

/** The fields of all methods, for a test that gives some of them to a helper. */
export interface MethodFields {
  action: NodeAction;
  part: KubernetesPart;
  keepsRelease: true;
  nextVmId: number;
  losesVm: true;
}
