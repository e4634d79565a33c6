name: tools
description: Sets up what .ci/install-tools expects, and restores the cache of servers.
inputs:
  node:
    description: The version of Node.js
    required: true
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v4
      with:
        node-version: ${{ inputs.node }}
    - uses: actions/setup-python@v5
      with:
        python-version: '3.11'
    # Go builds Kubernetes' own audit policy evaluator, which the conformance tests compare against.
    - uses: actions/setup-go@v5
      with:
        go-version: '1.26'
        cache-dependency-path: test/conformance/*/go.sum
    # MongoDB and a kube-apiserver come from conda-forge.
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
        init-shell: none
    - uses: actions/cache@v4
      with:
        path: .tools
        key: tools-${{ runner.os }}-${{ runner.arch }}-${{ inputs.node }}-${{ hashFiles('scripts/bootstrap/*', 'packages/embedded/src/servers/*', 'test/support/conda.ts') }}
