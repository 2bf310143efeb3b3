/** Kubernetes is upgraded in two parts, as `talosctl upgrade-k8s` does it: all API servers first, then the kubelets. */
export const KUBERNETES_PARTS = ['control plane', 'kubelet'] as const;
export type KubernetesPart = (typeof KUBERNETES_PARTS)[number];
