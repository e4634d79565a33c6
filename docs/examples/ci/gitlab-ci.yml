# .gitlab-ci.yml: plans each merge request, and applies the default branch.
# In a public project, add --no-values to plan and apply, or the logs and plan.md publish plain values.
variables:
  ESTATE_URL: https://pillars.example
  GIT_DEPTH: "0"

.colonnade:
  image: registry.example/colonnade-ci   # your image, with git and the colonnade CLI
  id_tokens:
    ID_TOKEN: {aud: $ESTATE_URL}
  variables:
    XDG_CONFIG_HOME: $CI_PROJECT_DIR/.ci-config   # keeps the sign-in out of the runner's home folder
  after_script:
    - colonnade logout || true   # there is no profile if the login failed

plan:
  extends: .colonnade
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
    # GitLab checks out the source branch alone, which may lack commits that are already applied.
    - git fetch origin "$CI_MERGE_REQUEST_TARGET_BRANCH_NAME"
    - git -c user.name=CI -c user.email=ci@example.invalid merge --no-edit --ff FETCH_HEAD
    - echo "$ID_TOKEN" | colonnade login --url "$ESTATE_URL" --ci estate-plan
    - colonnade plan estate --format markdown > plan.md || status=$?
    - cat plan.md
    - exit "${status:-0}"
  artifacts:
    when: always
    expose_as: plan
    paths: [plan.md]

# Rendering states runs the merge request's code, so this job gets no ID token.
states:
  image: registry.example/colonnade-ci   # also needs jq and salt-call
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
    - ci/diff-states.sh "$CI_MERGE_REQUEST_DIFF_BASE_SHA" web-1.example db-1.example   # one minion for each role

apply:
  extends: .colonnade
  rules:
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  tags: [estate-apply]   # mark this runner as protected, so that it runs jobs only for protected branches
  resource_group: estate
  script:
    - echo "$ID_TOKEN" | colonnade login --url "$ESTATE_URL" --ci estate-apply
    - colonnade apply estate
