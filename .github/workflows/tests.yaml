# Runs one npm test script in shards, with nothing skipped, and merges their results into one artifact.
name: tests

on:
  workflow_call:
    inputs:
      script:
        type: string
        required: true
      shards:
        description: The numbers of the shards, counted from 1, as a JSON list
        type: string
        required: true
      minutes:
        description: The time limit of each shard
        type: number
        default: 60
      seed:
        type: string
        default: ''

permissions:
  contents: read

env:
  # The name of an artifact can't contain a colon.
  SUITE: ${{ inputs.script == 'test:soak' && 'soak' || inputs.script == 'test:long' && 'long' || 'everyday' }}

jobs:
  shard:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.minutes }}
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(inputs.shards) }}
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          # The upgrade tests install earlier releases from the git history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/tools
        with:
          cache: ${{ env.SUITE }}
      - name: Leave out the soak files that need Debian or cgroup v1
        if: env.SUITE == 'soak'
        run: |
          files=$(node scripts/hosted-soak-files.ts)
          echo "FILES=${files//$'\n'/ }" >>"$GITHUB_ENV"
      # A Salt master and its minions run as root.
      - run: |
          sudo env "PATH=$RUNNER_TEMP/bin:$PATH" "COLONNADE_CACHE=$PWD/.tools" CI=true COLONNADE_REQUIRE_ALL=1 \
            ${SEED:+"COLONNADE_TEST_SEED=$SEED"} \
            bash -c "source .ci/install-tools; npm run $SCRIPT -- --record --shard $SHARD ${FILES:-}"
        env:
          SCRIPT: ${{ inputs.script }}
          SEED: ${{ inputs.seed }}
          SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
      - name: Let the cache read what root installed
        run: sudo chown -R "$USER" .tools
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: shard-${{ env.SUITE }}-${{ matrix.shard }}
          path: test/results.jsonl
          overwrite: true

  results:
    needs: shard
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          pattern: shard-${{ env.SUITE }}-*
          path: shards
      - run: find shards -type f -exec sort -u -o results.jsonl {} +
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: results-${{ env.SUITE }}
          path: results.jsonl
          overwrite: true
