name: tools
description: Sets up what .ci/install-tools expects, and restores the cache of servers.
inputs:
  cache:
    description: The name of the cache. Each suite needs different servers, and a saved cache is never updated.
    required: true
runs:
  using: composite
  steps:
    - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
      with:
        node-version: 26
        check-latest: true
    - uses: actions/setup-python@ece7cb06caefa5fff74198d8649806c4678c61a1 # v6.3.0
      with:
        python-version: '3.15'
    # Go builds Kubernetes' own audit policy evaluator, which the conformance tests compare against.
    - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
      with:
        go-version: '1.27'
        cache-dependency-path: test/conformance/*/go.sum
    # MongoDB and a kube-apiserver come from conda-forge.
    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      with:
        micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
        init-shell: none
    - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: .tools
        key: tools-${{ runner.os }}-${{ runner.arch }}-${{ inputs.cache }}-${{ hashFiles('scripts/bootstrap/*', 'packages/embedded/src/servers/*', 'test/support/conda.ts') }}
