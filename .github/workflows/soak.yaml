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
    uses: ./.github/workflows/tests.yaml
    with:
      script: test:soak
      shards: '[1, 2, 3, 4, 5, 6, 7, 8]'
      minutes: 240
      seed: ${{ inputs.seed || '' }}

  # Nobody watches a scheduled run.
  report:
    needs: soak
    if: ${{ always() && needs.soak.result != 'success' && github.event_name == 'schedule' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      issues: write
    steps:
      - run: gh issue create --title "The soak run failed on $(date +%F)" --body "Each shard prints its seed and its failures in $RUN"
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          RUN: ${{ github.server_url }}/${{ github.repository }}/actions/runs/${{ github.run_id }}
