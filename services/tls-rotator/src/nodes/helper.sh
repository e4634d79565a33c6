# The only program that tls-rotator runs on a node, as root. The whole script is sent with every call, so nothing has
# to be installed there. Every path it works on is passed as an argument, and arguments are never evaluated.
#   sh -c "$this" colonnade VERB MANIFEST CA_FILE [KEY_FILE] …   (content on standard input)
set -eu
umask 077
PATH=/usr/sbin:/usr/bin:/sbin:/bin
export PATH LC_ALL=C

verb=$1 manifest=$2 ca=$3 key=$4
shift 4
folder=$(dirname "$manifest")
name=$(basename "$manifest")
# Work next to the manifest folder, where moves are atomic but the kubelet does not look.
home=$(dirname "$folder")/colonnade-tls
parked=$home/$name
journal=$home/journal
last_journal=$home/last-journal
saved_log=$home/failed-start.log
previous=$home/previous-ca
staged=$home/next-ca
restorer=$home/restore.sh
deadline=$home/deadline
unit=/etc/systemd/system/colonnade-tls-restore.service
cron=/etc/cron.d/colonnade-tls-restore

fail() {
  echo "$1" >&2
  exit 3
}

# Converts seconds to milliseconds. The fraction can have any length, because some programs ignore widths or lack %N.
to_ms() {
  case $1 in *.[0-9]*) fraction=${1#*.}000 ;; *) fraction=000 ;; esac
  echo "${1%%.*}${fraction%"${fraction#???}"}"
}

# Reports an age instead of a timestamp, so that it is never compared with another machine's clock.
age_ms() {
  # Combine the seconds of %Z with the fraction of %z, because not every stat supports %.3Z.
  changed=$(to_ms "$(stat -c '%Z %z' "$1" | sed 's/ [^.]*//; s/ .*//')")
  age=$(($(to_ms "$(date +%s.%N)") - changed))
  # A date without a fraction is up to a second behind.
  if [ "$age" -lt 0 ] && [ "$age" -gt -1000 ]; then age=0; fi
  echo "$age"
}

sum() {
  if [ -e "$1" ]; then sha256sum <"$1" | cut -d ' ' -f 1; else echo none; fi
}

is_mount() {
  cut -d ' ' -f 5 /proc/self/mountinfo | grep -qxF "$(readlink -f "$1")"
}

prepare() {
  mkdir -p "$home"
  chown 0:0 "$home"
  chmod 0700 "$home"
  [ "$(stat -c %d "$home")" = "$(stat -c %d "$folder")" ] || fail "$home is not on the file system of $folder"
  # A move between two mounts is not atomic, even on the same file system.
  if is_mount "$home" || is_mount "$folder"; then fail "$home and $folder are not on one mount"; fi
  [ -w "$folder" ] || fail "$folder cannot be written to"
}

# Atomically replaces a file with standard input, keeping its owner and mode.
replace() {
  target=$1
  at=$(dirname "$target")
  [ -d "$at" ] || fail "there is no folder $at"
  [ ! -L "$target" ] || fail "$target is a link"
  draft=$(mktemp "$at/.colonnade-XXXXXXXX")
  trap 'rm -f "$draft"' EXIT
  cat >"$draft"
  if [ -e "$target" ]; then
    chown --reference="$target" "$draft"
    chmod --reference="$target" "$draft"
  else
    chmod "$2" "$draft"
  fi
  sync "$draft"
  mv -f "$draft" "$target"
  sync "$at"
  trap - EXIT
}

remove() {
  rm -f "$1"
  sync "$(dirname "$1")"
}

uptime_ms() {
  cut -d ' ' -f 1 /proc/uptime | tr -d . | sed 's/$/0/'
}

boot_id() {
  cat /proc/sys/kernel/random/boot_id
}

encode() {
  printf %s "$1" | base64 -w 0
}

# The limit is far above the size of a manifest, and keeps a stray archive from flooding the output.
encode_file() {
  head -c 131072 "$1" | base64 -w 0
}

# Prints the other files that may define the API server's pod. The kubelet reads everything but dotfiles.
neighbors() {
  for file in "$folder"/*; do
    [ "${file##*/}" != "$name" ] && [ -f "$file" ] && grep -qIF kube-apiserver "$file" || continue
    echo "neighbor $(encode "$file") $(encode_file "$file")"
  done
}

# Prints the API server's container logs. The kubelet opens one for each start, which is empty until the program runs.
logs() {
  for log in /var/log/pods/*/kube-apiserver/*.log; do
    [ -s "$log" ] && age=$(age_ms "$log" 2>/dev/null) || continue
    echo "log $(encode "$log") $age"
  done
}

# Keeps the end of the latest log, because the kubelet deletes a pod's logs once its manifest has changed.
save_log() {
  rm -f "$saved_log"
  latest=$(ls -t /var/log/pods/*/kube-apiserver/*.log 2>/dev/null | head -n 1)
  [ -z "$latest" ] || tail -n 200 "$latest" >"$saved_log" || rm -f "$saved_log"
}

# Prints the identity, age and command line of every kube-apiserver on this node.
processes() {
  up=$(uptime_ms)
  boot=$(boot_id)
  for status in /proc/[0-9]*/stat; do
    # Use a builtin, because there may be hundreds of processes.
    { IFS= read -r comm <"${status%/stat}/comm"; } 2>/dev/null || continue
    [ "$comm" = kube-apiserver ] || continue
    # The name may contain spaces and parentheses, so skip to the last closing one.
    numbers=$(sed 's/.*) //' "$status" 2>/dev/null) || continue
    state=${numbers%% *}
    started=$(echo "$numbers" | cut -d ' ' -f 20)
    pid=$(basename "${status%/stat}")
    [ -n "$started" ] && [ "$state" != Z ] || continue
    words=$(tr '\0' '\n' 2>/dev/null <"/proc/$pid/cmdline") || continue
    # The flag may lead to the file through a link, which the manifest does not show.
    flag=$(printf '%s\n' "$words" | sed -n -E 's/^--(oidc-ca-file|authentication-config)=//p' | tail -n 1)
    if [ "/proc/$pid/root/$flag" -ef "$ca" ]; then same=same-file; else same=-; fi
    echo "process $boot:$pid:$started $((up - started * 1000 / $(getconf CLK_TCK))) $(encode "$words") $same"
  done
}

is_armed() {
  [ -e "$deadline" ] && [ -e "$restorer" ] && { [ -e "$unit" ] || [ -e "$cron" ]; } || return 1
  read -r boot at pid <"$deadline" || return 1
  [ "$boot" = "$(boot_id)" ] && [ "$(uptime_ms)" -lt "$at" ] || return 1
  tr '\0' ' ' <"/proc/$pid/cmdline" 2>/dev/null | grep -qF "$restorer"
}

has_cron() {
  [ -d /etc/cron.d ] && command -v cron >/dev/null
}

look() {
  if [ -e "$ca" ]; then echo "ca $(sum "$ca") $(age_ms "$ca")"; fi
  [ "$key" = - ] || echo "key $(sum "$key")"
  if [ -e "$manifest" ] && [ -e "$parked" ]; then echo "manifest both $(age_ms "$manifest")"
  elif [ -e "$manifest" ]; then echo "manifest in-place $(age_ms "$manifest") $(encode_file "$manifest")"
  elif [ -e "$parked" ]; then echo "manifest parked $(age_ms "$parked")"
  else echo "manifest missing 0"; fi
  neighbors
  # Logs come first, so that a log without a process proves that its start has ended.
  logs
  processes
  if [ -s "$saved_log" ]; then echo "saved-log $(encode "$saved_log")"; fi
  if is_armed; then echo armed; fi
  [ -d /run/systemd/system ] || has_cron || echo no-timer
  if [ -e "$journal" ]; then echo "journal $(base64 -w 0 <"$journal") $(age_ms "$journal")"; fi
  if [ -e "$last_journal" ]; then echo "last-journal $(base64 -w 0 <"$last_journal")"; fi
  echo end
}

# Prints the restorer, a script that puts the manifest back at the deadline. If the work is still unfinished after a
# grace period in milliseconds, it puts the old CA back too. After a reboot, it does both at once.
write_restorer() {
  cat <<'RESTORER'
# Written by Colonnade's tls-rotator. Brings a parked manifest and the old CA back if the rotator does not.
home=$1 manifest=$2 ca=$3 grace=$4
if [ "${5:-}" = armed ]; then
  # The look checks that this process still watches.
  read -r boot at _ <"$home/deadline"
  printf '%s %s %s\n' "$boot" "$at" $$ >"$home/deadline.new" && mv "$home/deadline.new" "$home/deadline"
fi
parked=$home/$(basename "$manifest")
restore_manifest() {
  [ -e "$parked" ] || return 0
  if [ -e "$manifest" ]; then rm -f "$parked"; else mv "$parked" "$manifest"; fi
  sync "$home" "$(dirname "$manifest")"
}
# The new CA may be crashing the only API server, and without the API no other rotator can take over. The old one is
# safe, because no Secret changes until every node is finished. Any other content is an operator's repair. So is the new
# CA once the timer has expired: a node that no rotator returns to keeps its journal, and runs this at every boot.
restore_ca() {
  [ -e "$home/journal" ] && [ -e "$home/previous-ca" ] && [ ! -e "$home/expired" ] || return 0
  current=$(sha256sum <"$ca")
  if [ "$current" = "$(sha256sum <"$home/next-ca")" ] && [ "$current" != "$(sha256sum <"$home/previous-ca")" ]; then
    draft=$(mktemp "$(dirname "$ca")/.colonnade-XXXXXXXX") || return 0
    { cp -p "$home/previous-ca" "$draft" && sync "$draft" && mv -f "$draft" "$ca"; } || { rm -f "$draft"; return 0; }
    sync "$(dirname "$ca")"
  fi
  touch "$home/expired"
  sync "$home"
}
# The manifest may be parked at any time until the deadline. No exec: the look would find an empty command line.
while :; do
  read -r boot at pid <"$home/deadline" || at=0
  now=$(cut -d ' ' -f 1 /proc/uptime | tr -d . | sed 's/$/0/')
  if [ "$boot" != "$(cat /proc/sys/kernel/random/boot_id)" ] || [ "$now" -ge $((at + grace)) ]; then
    restore_ca
    restore_manifest
    exit 0
  fi
  if [ "$now" -ge "$at" ]; then
    restore_manifest
    [ "$pid" != 0 ] || exit 0
  fi
  sleep 1
done
RESTORER
}

# Runs the restorer in its own unit, because the processes of an SSH session may be killed when it ends.
start_restorer() {
  set -- "$restorer" "$home" "$manifest" "$ca" "$1" armed
  if [ -d /run/systemd/system ] && systemd-run --quiet --collect /bin/sh "$@" </dev/null >/dev/null 2>&1; then return; fi
  setsid /bin/sh "$@" </dev/null >/dev/null 2>&1 &
}

# Starts the restorer now, and has systemd or cron start it again after a reboot.
arm() {
  prepare
  rm -f "$home/expired"
  write_restorer | replace "$restorer" 0700
  if [ -d /run/systemd/system ]; then
    replace "$unit" 0644 <<UNIT
[Unit]
Description=Brings the manifest and the old CA of kube-apiserver back
RequiresMountsFor=$home $folder $ca
ConditionPathExists=$journal
Before=kubelet.service
[Service]
Type=oneshot
ExecStart=/bin/sh $restorer $home $manifest $ca 0
[Install]
WantedBy=multi-user.target
UNIT
    systemctl daemon-reload
    systemctl enable colonnade-tls-restore.service
  elif has_cron; then
    printf '@reboot root /bin/sh %s %s %s %s 0\n' "$restorer" "$home" "$manifest" "$ca" | replace "$cron" 0644
  else
    fail 'neither systemd nor cron: nothing would restore the manifest after a reboot'
  fi
  extend "$1" 0
  start_restorer "$2"
  tries=0
  until is_armed; do
    tries=$((tries + 1))
    [ $tries -lt 50 ] || fail 'the timer that restores the manifest failed to start'
    sleep 0.1
  done
}

# Resets the restorer's deadline.
extend() {
  printf '%s %s %s\n' "$(boot_id)" $(($(uptime_ms) + $1)) "$2" | replace "$deadline" 0600
}

disarm() {
  if [ -e "$unit" ]; then
    systemctl disable colonnade-tls-restore.service || true
    remove "$unit"
    systemctl daemon-reload || true
  fi
  if [ -e "$cron" ]; then remove "$cron"; fi
  # The restorer exits once it sees that its deadline has passed and names no process.
  extend 0 0
}

case $verb in
look) look ;;
read-ca) if [ -e "$ca" ]; then cat "$ca"; fi ;;
read-manifest) if [ -e "$manifest" ]; then cat "$manifest"; fi ;;
read-previous) if [ -e "$previous" ]; then cat "$previous"; fi ;;
begin)
  # Standard input holds the journal on one line, then the bundle, whose hash is the argument. Only the first `begin`
  # backs up the current file.
  prepare
  IFS= read -r text
  cat >"$staged.new"
  # A lost connection looks like the end of the input.
  [ "$(sum "$staged.new")" = "$1" ] || fail 'the new bundle is incomplete'
  sync "$staged.new"
  mv -f "$staged.new" "$staged"
  if [ ! -e "$journal" ]; then
    if [ -e "$ca" ]; then cp -p "$ca" "$previous.new" && sync "$previous.new" && mv -f "$previous.new" "$previous"
    else rm -f "$previous"; fi
  fi
  printf '%s\n' "$text" | replace "$journal" 0600
  ;;
write)
  [ -e "$staged" ] || fail 'the new bundle is missing'
  replace "$ca" 0644 <"$staged"
  ;;
write-previous)
  if [ -e "$previous" ]; then replace "$ca" 0644 <"$previous"; else remove "$ca"; fi
  ;;
write-key) replace "$key" 0600 ;;
arm) arm "$1" "$2" ;;
note | roll-back)
  IFS= read -r text
  [ "$verb" = note ] || save_log
  printf '%s\n' "$text" | replace "$journal" 0600
  ;;
annotate)
  # The arguments are the hashes of the manifest before and after. A parked manifest has no hash here, so it is never
  # recreated behind the restorer's back.
  # After a change of leader, two rotators may annotate at once, so each checks and installs its own copy.
  annotated=$(mktemp "$home/annotated-XXXXXXXX")
  trap 'rm -f "$annotated"' EXIT
  cat >"$annotated"
  [ "$(sum "$annotated")" = "$2" ] || fail 'the annotated manifest is incomplete'
  [ "$(sum "$manifest")" = "$1" ] || fail 'the manifest has changed in the meantime'
  (replace "$manifest" 0600 <"$annotated")
  ;;
park)
  # If the rotator dies before it sends a full line, nothing is changed.
  IFS= read -r text
  is_armed || fail 'no timer is set to restore the manifest'
  read -r _ _ pid <"$deadline"
  extend "$1" "$pid"
  printf '%s\n' "$text" | replace "$journal" 0600
  mv "$manifest" "$parked"
  sync "$home" "$folder"
  ;;
unpark)
  if [ -e "$parked" ]; then
    if [ -e "$manifest" ]; then fail 'another manifest was created in the meantime'; fi
    mv "$parked" "$manifest"
  fi
  [ -e "$manifest" ] || fail 'the manifest is gone'
  sync "$home" "$folder"
  ;;
discard-parked)
  [ -e "$manifest" ] || fail 'there is no other manifest'
  remove "$parked"
  ;;
finish)
  disarm
  # After a change of leader, two rotators may finish the same work.
  mv -f "$journal" "$last_journal" || [ ! -e "$journal" ]
  sync "$home"
  ;;
*) fail "unknown verb" ;;
esac
