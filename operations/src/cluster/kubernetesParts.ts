/** Kubernetes is upgraded in two parts, as `talosctl upgrade-k8s` does it: all API servers first, then the kubelets. */
export type KubernetesPart = 'control plane' | 'kubelet';
