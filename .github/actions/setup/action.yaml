name: setup
description: Install Node and the packages. For jobs that run the lab, also Go and the cache of the lab's programs
inputs:
  lab:
    description: Whether the job runs the lab
    default: 'false'
runs:
  using: composite
  steps:
    - uses: actions/setup-node@39370e3970a6d050c480ffad4ff0ed4d3fdee5af # v4.1.0
      with:
        node-version: 26
        cache: npm
    - if: inputs.lab == 'true'
      uses: actions/setup-go@41dfa10bad2bb2ae585af6ee5bb4d7d973ad74ed # v5.1.0
      with:
        go-version-file: tools/pulumi/go.mod
        cache: false
    - if: inputs.lab == 'true'
      uses: actions/cache@6849a6489940f00c2f30c0fb92c6274307ccb58a # v4.1.2
      with:
        path: ~/.cache/prox-ops
        key: tools-${{ runner.os }}-${{ hashFiles('tools/**', 'versions.yaml', '.ci/renovate/package.json') }}
    - run: npm ci --no-audit --no-fund
      shell: bash
