name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # Needs no servers, so it reports within minutes.
  verify:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          # The oldest Node.js that the bootstrap supports. It installs the pinned one.
          node-version: 18
      - run: npm run verify

  # `passed` doesn't need this job, so a new advisory blocks releases but not unrelated pull requests.
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version: 26
      - run: npx --yes "$(jq -r .packageManager package.json)" audit --prod

  everyday:
    uses: ./.github/workflows/tests.yaml
    with:
      script: test
      shards: '[1, 2]'

  long:
    uses: ./.github/workflows/tests.yaml
    with:
      script: test:long
      shards: '[1, 2, 3, 4]'

  # A newcomer's first commands. Without a terminal, Homebrew installs Redis unasked.
  macos:
    runs-on: macos-26
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version: 18
      - run: npm start -- --once
      - run: npm run tour
      - name: The README's examples work
        run: npm test -- test/newcomer/terminal.long.test.ts

  # The one check to require for a branch. It runs after failures too, because GitHub counts a skipped job as passed.
  passed:
    needs: [verify, everyday, long, macos]
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - run: jq --exit-status 'all(.result == "success")' <<<"$JOBS"
        env:
          JOBS: ${{ toJSON(needs) }}
