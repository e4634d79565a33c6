name: soak

on:
  schedule:
    - cron: '17 2 * * 0'
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of a run to repeat. Leave it empty for a fresh one.

permissions:
  contents: read

jobs:
  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests install earlier releases from the git history.
          fetch-depth: 0
      - uses: ./.github/actions/tools
        with:
          node: 24
      # A Salt master and its minions run as root.
      - run: >-
          sudo env "PATH=$RUNNER_TEMP/bin:$PATH" "COLONNADE_CACHE=$PWD/.tools" COLONNADE_REQUIRE_ALL=1
          ${SEED:+"COLONNADE_TEST_SEED=$SEED"} bash -c 'source .ci/install-tools && npm run test:soak'
        env:
          SEED: ${{ inputs.seed }}
