#!/usr/bin/env bash
# Shows how the states of some minions differ between a commit and HEAD.
# Usage: diff-states.sh COMMIT MINION... [OPTIONS FOR colonnade render]
# Run it at the top of a repository with estate/, the states in salt/, and grains.json.
set -euo pipefail
base=$1
shift
minions=()
while [[ $# -gt 0 && $1 != -* ]]; do
  minions+=("$1")
  shift
done
: "${minions[0]:?name at least one minion, before any options}"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The guard state comes with Colonnade's Salt module, which this host doesn't need.
mkdir -p "$work/stubs/colonnade"
echo '{}' > "$work/stubs/colonnade/guard.sls"

show_states() {
  local commit=$1 out=$work/$2 root=$work/$2.root minion
  shift 2
  mkdir -p "$out" "$root"
  git archive "$commit" estate salt | tar -x -C "$root"
  colonnade render "$root/estate" --grains grains.json "${minions[@]/#/--minion=}" --out "$root/pillar" "$@" \
    > "$work/messages" 2>&1 || { cat "$work/messages" >&2; exit 1; }
  for minion in "${minions[@]}"; do
    jq --arg id "$minion" --arg root "$root" --arg stubs "$work/stubs" --arg user "$(id -un)" '{
      id: $id, grains: (.[$id] // error("grains.json has no minion \($id)")),
      user: $user, root_dir: $root, enable_fqdns_grains: false,
      file_roots: {base: [$stubs, "\($root)/salt"]}, pillar_roots: {base: ["\($root)/pillar"]}
    }' grains.json > "$root/minion"
    # Unlike a highstate, show_lowstate doesn't load custom modules, such as those in salt/_modules.
    if [[ $minion == "${minions[0]}" ]] && compgen -G "$root/salt/_*" > /dev/null; then
      salt-call --local --config-dir "$root" saltutil.sync_all refresh=False > /dev/null
    fi
    # Salt returns errors as strings. The order field would change for every state after a new one.
    salt-call --local --config-dir "$root" --out json state.show_lowstate |
      jq --sort-keys '.local[] | if type == "object" then del(.order) else error end' > "$out/$minion"
  done
}

show_states "$base" before "$@"
show_states HEAD after "$@"
# Both commits usually get the same warnings, so show only those for HEAD.
cat "$work/messages" >&2
cd "$work"
diff --recursive --unified --show-function-line='^  "__id__"' before after && echo 'No state changes.' || [ $? = 1 ]
