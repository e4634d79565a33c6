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
        # The oldest Node.js a newcomer may have, whose bootstrap installs a newer one, and the one we run on.
        node: [18, 24]
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests start earlier releases from the history.
          fetch-depth: 0
      - uses: ./.github/actions/tools
        with:
          node: ${{ matrix.node }}
      # A Salt master and its minions run as root.
      - run: sudo env "PATH=$RUNNER_TEMP/bin:$PATH" "COLONNADE_CACHE=$PWD/.tools" bash .ci/run
