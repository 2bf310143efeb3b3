# yaml-language-server: $schema=config/schemas/versions.schema.json
# Pinned versions, used by the program, `prox-ops`, the lab, the workflows and the runbooks. `npx prox-ops versions`
# compares them with the stack file and the cluster, and shows possible upgrades.
#
# The line `# renovate:` above a version names its source, so that Renovate can propose updates (renovate.json5). Every
# version needs one.
#
# Versions in other files: npm packages and Pulumi providers (package.json), sources of the lab's Go programs
# (tools/*/go.mod, which a test compares with this file), GitHub actions (.github/), Node (package.json, engines)
# and Go (tools/pulumi/go.mod).

# The release for all nodes. `npx prox-ops release` writes it to the inactive slot of the stack file and activates that
# slot. The other slot keeps the previous release for a rollback.
release:
  # renovate: datasource=github-releases depName=siderolabs/talos
  talos: v1.15.0
  # renovate: datasource=docker depName=ghcr.io/siderolabs/kubelet
  kubernetes: v1.38.0

# Versions of the system extensions that the image factory adds to the Talos release above. Nodes must report the same
# ones. prox-ops:talos.extensions in the stack file selects the extensions.
extensions:
  # renovate: datasource=docker depName=ghcr.io/siderolabs/drbd
  siderolabs/drbd: 9.3.5
  # renovate: datasource=docker depName=ghcr.io/siderolabs/nonfree-kmod-nvidia-production
  siderolabs/nonfree-kmod-nvidia-production: 595.112.13
  # renovate: datasource=docker depName=ghcr.io/siderolabs/nvidia-container-toolkit-production
  siderolabs/nvidia-container-toolkit-production: 595.112.13
  # renovate: datasource=docker depName=ghcr.io/siderolabs/qemu-guest-agent
  siderolabs/qemu-guest-agent: 11.1.4

# Programs. The driver needs pulumi, at least as new as its SDK in package.json, and talosctl, which also supports
# older Talos releases and the next one. The lab and the tests need the others.
tools:
  # renovate: datasource=go depName=github.com/pulumi/pulumi/pkg/v3
  pulumi: v3.281.0
  # renovate: datasource=go depName=github.com/siderolabs/talos
  talosctl: v1.15.0
  # renovate: datasource=go depName=go.etcd.io/etcd/server/v3
  etcd: v3.7.5
  # API server, controller manager, scheduler and kubectl: one release.
  # renovate: datasource=go depName=k8s.io/kubernetes
  kubernetes: v1.38.0
  # renovate: datasource=go depName=sigs.k8s.io/kwok
  kwok: v0.8.0
  # renovate: datasource=go depName=github.com/versity/versitygw
  versitygw: v1.12.0
  # renovate: datasource=go depName=github.com/rhysd/actionlint
  actionlint: v1.7.12

# Container images: registry/name:tag, with @sha256:... if the digest is pinned, too.
images:
  # Piraeus: LINSTOR's controller and satellites, and its CSI driver.
  # renovate: datasource=docker
  piraeus-server: quay.io/piraeusdatastore/piraeus-server:v1.33.3
  # renovate: datasource=docker
  piraeus-csi: quay.io/piraeusdatastore/piraeus-csi:v1.10.2
  # GitHub's Actions Runner Controller. Its tag must be the version of the runner sets.
  # renovate: datasource=docker
  arc-controller: ghcr.io/actions/gha-runner-scale-set-controller:0.14.2
  # Tests the network of a replaced node. To use a copy of the image, set prox-ops:rollout.probeImage.
  # renovate: datasource=docker
  agnhost: registry.k8s.io/e2e-test-images/agnhost:2.63.0

# Helm charts that the first build installs (prox-ops:gitops). Later versions are for Flux or Argo CD to install.
charts:
  # It has the Flux release that it installs in its image.
  # renovate: datasource=docker
  flux-operator: ghcr.io/controlplaneio-fluxcd/charts/flux-operator:0.58.1
  # renovate: datasource=docker
  argo-cd: ghcr.io/argoproj/argo-helm/argo-cd:10.1.1
