name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # The oldest Node.js that the bootstrap supports (it installs a newer one), and the version that Colonnade runs on.
        node: [18, 24]
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests install earlier releases from the git history.
          fetch-depth: 0
      - uses: ./.github/actions/tools
        with:
          node: ${{ matrix.node }}
      # A Salt master and its minions run as root.
      - run: sudo env "PATH=$RUNNER_TEMP/bin:$PATH" "COLONNADE_CACHE=$PWD/.tools" bash .ci/run
