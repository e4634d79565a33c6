# .github/workflows/estate.yml: plans each pull request, and applies main.
# Protect main and require a review first, because whoever can push to it can apply.
# Use self-hosted runners only with a private repository, because a pull request can rewrite this file.
# In a public repository, add --no-values to plan and apply, or the comment and the logs publish plain values.
on:
  pull_request:
  push:
    branches: [main]
env:
  ESTATE_URL: https://pillars.example
permissions: {}
defaults:
  run: {shell: bash}

jobs:
  plan:
    if: github.event_name == 'pull_request'
    runs-on: self-hosted   # your runner, with git, gh and the colonnade CLI
    permissions: {contents: read, id-token: write, pull-requests: write}
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - env:
          XDG_CONFIG_HOME: ${{ runner.temp }}   # keeps the sign-in out of the runner's home folder
          GH_TOKEN: ${{ github.token }}
          NUMBER: ${{ github.event.number }}
        run: |
          colonnade login --url "$ESTATE_URL" --ci estate-plan
          colonnade plan estate --format markdown > plan.md || status=$?
          if [ -s plan.md ]; then
            # All workflows comment as the same bot, so find the earlier plan by its first line.
            issues=$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/issues
            id=$(gh api --paginate "$issues/$NUMBER/comments" --jq '.[]
              | select(.user.login == "github-actions[bot]" and (.body | startswith("<!-- colonnade plan -->")))
              | .id' | tail -n 1)
            if [ -n "$id" ]; then
              gh api --method PATCH "$issues/comments/$id" --field body=@plan.md --silent
            else
              gh api --method POST "$issues/$NUMBER/comments" --field body=@plan.md --silent
            fi
          fi
          exit "${status:-0}"
      - if: always()
        env:
          XDG_CONFIG_HOME: ${{ runner.temp }}
        run: colonnade logout || true   # there is no profile if the login failed

  states:
    if: github.event_name == 'pull_request'
    runs-on: self-hosted   # also needs jq and salt-call
    permissions: {contents: read}   # rendering states runs the pull request's code
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      # HEAD is the pull request merged into main. Its first parent can be newer than the event's base.sha.
      - run: ci/diff-states.sh HEAD^1 web-1.example db-1.example   # one minion for each role

  apply:
    if: github.event_name == 'push'
    # Limit this runner group to ORG/REPO/.github/workflows/estate.yml@refs/heads/main.
    # A label isn't enough, because a pull request can ask for any label.
    runs-on: {group: estate-apply}
    permissions: {contents: read, id-token: write}
    concurrency: estate
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - env:
          XDG_CONFIG_HOME: ${{ runner.temp }}
        run: |
          colonnade login --url "$ESTATE_URL" --ci estate-apply
          colonnade apply estate
      - if: always()
        env:
          XDG_CONFIG_HOME: ${{ runner.temp }}
        run: colonnade logout || true   # there is no profile if the login failed
