# The driver and all programs that it needs. Works with a read-only root file system.
#   target driver  for workflows in the cluster (docs/automation.md)
#   target runner  for jobs of GitHub's self-hosted runner
# The image has no stack files: prox-ops-project adds them.

FROM node:26-bookworm-slim@sha256:86f07bc9c5dce4578cf37e5a418b7bfc7f817cda25cde66e2b66e95ed86c4567 AS build
ENV PROX_OPS_CACHE=/tmp/tools PROX_OPS_TOOLS_FROM_PATH=0 PULUMI_HOME=/opt/pulumi-home PULUMI_SKIP_UPDATE_CHECK=true
RUN apt-get update \
  && apt-get install --yes --no-install-recommends ca-certificates curl \
  && rm -rf /var/lib/apt/lists/*
WORKDIR /source
COPY . .
# The same script as in CI (.ci/run).
RUN bash .ci/install /opt/bin && rm -rf node_modules
# The images get only /opt. Name no folder of the clone here, because it may hold credentials.
RUN mkdir /opt/prox-ops && cp -R --parents --target-directory=/opt/prox-ops \
  build operations/dist sdks/talos/bin \
  LICENSE Pulumi.yaml cilium.yaml package.json package-lock.json versions.yaml \
  config/schemas/stack.schema.json config/schemas/versions.schema.json \
  driver/bin/prox-ops-project driver/bin/prox-ops.js driver/bin/shell/pulumi \
  driver/package.json operations/package.json sdks/talos/package.json \
  policies/PulumiPolicy.yaml policies/config.json policies/package.json policies/run \
  tools/talosctl/go.mod tools/talosctl/go.sum
WORKDIR /opt/prox-ops
# TypeScript is also an optional package of Pulumi. The clone's .npmrc may name a registry, and its token.
RUN npm ci --omit=dev --omit=optional --ignore-scripts --prefer-offline --globalconfig=/source/.npmrc
# For files that sops has encrypted.
ARG SOPS_VERSION=v3.13.1
RUN release="https://github.com/getsops/sops/releases/download/$SOPS_VERSION" \
  && file="sops-$SOPS_VERSION.linux.$(dpkg --print-architecture)" \
  && cd /tmp \
  && curl --fail --silent --show-error --location --remote-name "$release/$file" \
  && curl --fail --silent --show-error --location "$release/sops-$SOPS_VERSION.checksums.txt" \
    | sha256sum --check --ignore-missing \
  && install "$file" /opt/bin/sops
# The engine, in the pinned version, and the provider plugins. With a read-only root, they cannot be installed
# later.
RUN node -e "require('@pulumi/pulumi/automation').PulumiCommand.install({ root: '/opt/pulumi', \
  version: require('semver').parse(require('./build/tools/pins').pinnedTool('pulumi')) })" \
  && PATH="/opt/pulumi/bin:$PATH" node -e "require('./build/driver/engine/pulumi/programs').installPlugins(process.cwd())"
# Only root can read the folders that Pulumi has made, and the files of a clone with a strict umask.
RUN find /opt ! -perm -o=r -exec chmod a+rX {} +

FROM node:26-bookworm-slim@sha256:86f07bc9c5dce4578cf37e5a418b7bfc7f817cda25cde66e2b66e95ed86c4567 AS driver
ENV PATH=/opt/prox-ops/node_modules/.bin:/opt/pulumi/bin:/opt/bin:$PATH
ENV PROX_OPS_PLUGINS=/opt/pulumi-home/plugins PULUMI_SKIP_UPDATE_CHECK=true
# npm needs git for a project that has prox-ops from a Git URL. Pulumi needs the name of its user to lock the state.
RUN apt-get update \
  && apt-get install --yes --no-install-recommends ca-certificates git \
  && rm -rf /var/lib/apt/lists/* \
  && useradd --uid 1001 --user-group --home-dir /work prox-ops
COPY --from=build /opt /opt
# The same user as in GitHub's runner image, so that both can use files in a shared volume.
USER 1001:1001
WORKDIR /work
CMD ["prox-ops", "--help"]

FROM ghcr.io/actions/actions-runner:2.336.0@sha256:0cfdcc701ce933c6d243c6b0b2da767366dc9f2e99961d4c3754b0b78084cdda AS runner
ENV PATH=/opt/prox-ops/node_modules/.bin:/opt/pulumi/bin:/opt/bin:/opt/node/bin:$PATH
ENV PROX_OPS_PLUGINS=/opt/pulumi-home/plugins PULUMI_SKIP_UPDATE_CHECK=true
# Node needs this library.
USER root
RUN apt-get update \
  && apt-get install --yes --no-install-recommends libatomic1 \
  && rm -rf /var/lib/apt/lists/*
COPY --from=build /opt /opt
# node, npm and npx.
COPY --from=build /usr/local /opt/node
USER 1001:1001
# The engine looks for plugins in this folder. Only the files are links, so that it can add those of a newer prox-ops.
RUN mkdir -p /home/runner/.pulumi && cp -Rs /opt/pulumi-home/plugins /home/runner/.pulumi/
