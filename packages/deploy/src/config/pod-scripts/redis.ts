// The scripts with which Redis and Sentinel pods start, report their state, and stop.
import { type Installation, listHostsRunningPart } from '../../installation.ts';
import { getConfigDir } from '../../parts.ts';
import {
  SECRET_MATCHES_MANIFEST_SCRIPT,
  SECRET_MATCHES_VOLUME_SCRIPT,
} from '../../runtimes/kubernetes/start.ts';
import type { FileMap } from '../../text.ts';
import { buildRedisStartScript, REDIS_SENTINEL_SERVICE_NAME } from '../redis.ts';

const DIR = getConfigDir('redis');
/** The kubelet keeps this file current while the pod runs. Every Redis has the same users. */
const MOUNTED_USERS = '/secret/0.users.acl';
/** Long enough for the Sentinels to notice a dead primary and replace it. */
const FAILOVER_S = 15;
/** In an image without redis-cli, a running server counts as healthy, and does not hand over. */
const PASS_WITHOUT_CLI = 'command -v redis-cli >/dev/null || exit 0\n';

/** The scripts of one Redis server, and the passwords that they use. */
export function buildRedisScripts(site: Installation, host: string): FileMap {
  const { secrets, isCluster } = site;
  const buildScript = (...steps: string[]): string => `. ${DIR}/functions\n${steps.join('')}`;
  const common = {
    'admin-password': secrets.get('redis-admin'),
    functions: renderRedisFunctions(site, host) + (isCluster ? renderSentinelFunctions(site) : ''),
    start: buildScript(
      `echo $$ >${DIR}/pid\n`,
      buildRedisStartScript(site, host, isCluster ? buildRoleLookupScript(site) : ''),
    ),
    alive: buildScript(PASS_WITHOUT_CLI, 'redis PING\n'),
    ready: buildScript(
      LOAD_USERS_SCRIPT,
      PASS_WITHOUT_CLI,
      isCluster ? REQUIRE_SYNC_SCRIPT : 'redis PING | grep -x PONG\n',
    ),
  };
  if (!isCluster) return common;
  return {
    ...common,
    'sentinel-password': secrets.get('sentinel'),
    stop: buildScript(PASS_WITHOUT_CLI, HANDOVER_SCRIPT),
  };
}

/** The scripts of one Sentinel, and the password that they use. */
export function buildSentinelScripts(site: Installation): FileMap {
  const dir = getConfigDir('sentinel');
  const buildScript = (steps: string): string => `${PASS_WITHOUT_CLI}sentinel() {
  REDISCLI_AUTH=$(cat ${dir}/sentinel-password) timeout 5 ${buildCliCommand(site, 'sentinel')} --user colonnade-sentinel -h 127.0.0.1 "$@"
}
${steps}`;
  return {
    'sentinel-password': site.secrets.get('sentinel'),
    alive: buildScript('sentinel PING\n'),
    ready:
      buildScript(`answer=$(printf 'SENTINEL %s ${REDIS_SENTINEL_SERVICE_NAME}\\n' CKQUORUM MASTER | sentinel) || { echo 'this Sentinel does not answer'; exit 1; }
echo "$answer" | grep -q '^OK ' || { echo 'this Sentinel has no quorum'; exit 1; }
echo "$answer" | sed -n '/^flags$/ { n; p; }' | grep -qx master || { echo 'this Sentinel cannot reach the primary'; exit 1; }
`),
    stop: buildScript(`# The primary may be stopping too, and a failover is lost if the Sentinel that leads it exits.
sleep 3
for _ in $(seq ${FAILOVER_S}); do
  sentinel SENTINEL MASTER ${REDIS_SENTINEL_SERVICE_NAME} | grep -q failover_in_progress || exit 0
  sleep 1
done
`),
  };
}

const buildCliCommand = ({ ports }: Installation, owner: 'redis' | 'sentinel', server = owner): string =>
  `redis-cli --tls --cacert ${getConfigDir(owner)}/ca.crt -p ${ports[server]}`;

const renderRedisFunctions = (site: Installation, host: string): string => `me=${host}
fail() { echo "$1"; exit 1; }
redis() {
  REDISCLI_AUTH=$(cat ${DIR}/admin-password) timeout 5 ${buildCliCommand(site, 'redis')} --user colonnade-admin -h 127.0.0.1 "$@"
}
`;

const renderSentinelFunctions = (
  site: Installation,
): string => `sentinels='${listHostsRunningPart(site, 'sentinel').join(' ')}'
now() { cut -d. -f1 /proc/uptime; }
# Prints nothing if the Sentinel is down.
sentinel() { timeout 2 ${buildCliCommand(site, 'redis', 'sentinel')} -h "$@" 2>/dev/null || true; }
# Prints "EPOCH PRIMARY SENTINEL" for each Sentinel that answers, with the newest view first.
views() {
  {
    for one in $sentinels; do
      printf 'SENTINEL %s ${REDIS_SENTINEL_SERVICE_NAME}\\n' GET-MASTER-ADDR-BY-NAME MASTER | sentinel $one |
        sed -n "1h; /^config-epoch/ { n; G; s/\\n/ /; s/\\$/ $one/p; }" &
    done
    wait
  } | sort -rn
}
primary() { views | sed 1q | cut -d' ' -f2; }
`;

const buildRoleLookupScript = ({ ports }: Installation): string => `rm -f ${DIR}/accepted
named=$(primary)
# A primary that died comes back empty, and the Sentinels may be replacing it already, so let them finish.
limit=$(($(now) + ${FAILOVER_S}))
while [ -e redis.conf ] && [ "$named" = $me ]; do
  [ $(now) -lt $limit ] || { echo 'The Sentinels have promoted no other server, so this one stays the primary.'; break; }
  sleep 1
  named=$(primary)
done
case $named in
  '') echo 'No Sentinel answers, so this server keeps its role.' ;;
  $me) role= ;;
  *) role="replicaof $named ${ports.redis}" ;;
esac
`;

/** Skips a Secret that was rendered for another installation. */
const LOAD_USERS_SCRIPT = `# ACL LOAD would disconnect every client. The admin's password changes only with a restart, because this script uses it.
cd ${DIR}
if ! cmp -s ${MOUNTED_USERS} users.acl && ${SECRET_MATCHES_VOLUME_SCRIPT}; then
  if ! command -v redis-cli >/dev/null; then
    # If other files have changed too, the rollout restarts this pod in its turn.
    ${SECRET_MATCHES_MANIFEST_SCRIPT} || exit 0
    kill "$(cat pid)"
    fail 'the image has no redis-cli, so this server restarts to load its users'
  fi
  cat ${MOUNTED_USERS} >next.acl
  answers=$({
    grep -vxFf users.acl next.acl | sed '/^user colonnade-admin /d; s/^user/ACL SETUSER/'
    for name in $(cut -d' ' -f2 users.acl); do grep -qF "user $name " next.acl || echo "ACL DELUSER $name"; done
    # Redis checks a password only when a client connects, so disconnect each user that has lost one.
    grep -vxFf next.acl users.acl | sed '/^user colonnade-admin /d' | while read -r _ name rules; do
      line=$(grep -F "user $name " next.acl) || continue
      for hash in $(echo "$rules" | grep -oE '#[0-9a-f]{64}'); do
        case $line in *"$hash"*) ;; *) echo "CLIENT KILL USER $name" ;; esac
      done
    done
    echo PING
  } | redis 2>&1 | grep -vxE 'OK|[0-9]+' || true)
  [ "$answers" = PONG ] || fail "the users could not be loaded: $answers"
  mv next.acl users.acl
fi
`;

const REQUIRE_SYNC_SCRIPT = `state=$(redis ROLE | grep -xE 'master|connected') || fail 'this server is neither the primary nor in sync with it'
[ ! -e accepted ] || exit 0
# A new pod has a new address. Until the Sentinels have found it, they can't promote it, so no other Redis may stop.
if [ $state = master ]; then
  [ "$(primary)" = $me ] || fail 'the Sentinels do not name this server as the primary'
else
  finders=$(for one in $sentinels; do
    sentinel $one SENTINEL REPLICAS ${REDIS_SENTINEL_SERVICE_NAME} | sed -n '/^ip$/ { n; h; }; /^flags$/ { n; G; s/\\n/ /p; }' | grep -m1 -xF "slave $me" || true
  done | wc -l)
  [ $finders -ge 2 ] || fail 'the Sentinels have not found this replica yet'
fi
touch accepted
`;

const HANDOVER_SCRIPT = `redis ROLE | grep -qx master || exit 0
# Requests that reach the new primary wait until this server exits, so don't lose time on a Sentinel that is down.
sentinels=$(views | cut -d' ' -f3)
limit=$(($(now) + ${FAILOVER_S}))
answer=
while views | grep -qF " $me "; do
  [ $(now) -lt $limit ] || fail "this server stops while it is still the primary. The Sentinels' answer was: $answer"
  for one in $sentinels; do
    case $answer in OK | INPROG*) break ;; esac
    answer=$(REDISCLI_AUTH=$(cat ${DIR}/sentinel-password); export REDISCLI_AUTH; sentinel $one --user colonnade-sentinel SENTINEL FAILOVER ${REDIS_SENTINEL_SERVICE_NAME})
  done
  sleep 0.1
done
# Otherwise Redis would hold its clients for up to ten seconds, waiting for replicas that have left.
redis CONFIG SET shutdown-timeout 0
`;
