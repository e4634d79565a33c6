import { BSON } from 'mongodb';
import { getStateDir, type Installation } from '../../installation.ts';
import { getConfigDir } from '../../parts.ts';
import type { FileMap } from '../../text.ts';
import { buildTuningScript } from './mongodb-tuning.ts';

const DIR = getConfigDir('mongodb');
const OP_MSG = 2013;

/**
 * The scripts of a member. Its probe sends `hello` through openssl, because mongosh is far too slow to
 * start. There is no script for stopping, since a primary hands over by itself on SIGTERM.
 */
export function buildMongodbScripts(site: Installation, host: string): FileMap {
  const lastKeyFile = `${getStateDir(site, 'mongodb')}/members-key.sha256`;
  return {
    start: `# These keep the probe's connections out of the log. Older versions refuse the second one.
set -- --setParameter suppressNoTLSPeerCertificateWarning=true
mongod --version | grep -q '^db version v[4-6][.]' || set -- "$@" --setParameter enableDetailedConnectionHealthMetricLogLines=false
${site.isCluster ? buildDnsWaitScript(host) : ''}${buildTuningScript(site)}exec mongod --config ${DIR}/mongod.conf "$@"
`,
    ready: `# In an image without openssl, only the startup probe's check of the port applies.
command -v openssl >/dev/null || exit 0
cd ${DIR}
rm -f question; mkfifo question
answer=$(timeout 5 openssl s_client -quiet -no_ign_eof -nocommands -CAfile ca.crt -no-CApath -connect 127.0.0.1:${site.ports.mongodb} <question 2>/dev/null | {
  exec 3>question
  printf '${encodeHelloAsOctal()}' >&3
  dd bs=8192 count=1 2>/dev/null
} | tr '\\000\\001' '=1' | tr -cd 'A-Za-z=1')
key=$(sha256sum <members.key)
case $answer in
  '') echo 'this member does not answer'; exit 1 ;;
  *isWritablePrimary=1* | *secondary=1*primary=*)
    grep -qsxF "$key" ${lastKeyFile} || echo "$key" >${lastKeyFile}
    exit 0 ;;
esac
# With a renewed key, a member can't rejoin until the others have restarted too, so it must not hold them up.
if [ -s ${lastKeyFile} ] && ! grep -qxF "$key" ${lastKeyFile}; then exit 0; fi
echo 'this member is neither the primary nor a secondary that follows one'
exit 1
`,
  };
}

/**
 * A member whose name doesn't lead to itself at startup counts as removed until another member contacts it, which never
 * happens if all restarted together. The name is looked up several times, because each name server has its own cache.
 */
function buildDnsWaitScript(host: string): string {
  return `address_of() { getent "$database" "$1" | sed 's/ .*//; 1q'; }
trap 'exit 143' TERM
own=$(grep -wF "\${POD_NAME:-none}" /etc/hosts | grep -m1 -o '^[0-9]*[.][0-9.]*') || true
database=ahostsv4
if [ -z "$own" ]; then
  own=$(grep -wF "\${POD_NAME:-none}" /etc/hosts | grep -m1 -o '^[0-9a-f]*:[0-9a-f:]*') || true
  database=ahostsv6
fi
matches=0
for _ in $(seq 90); do
  [ -n "$own" ] && [ $matches -lt 8 ] || break
  if [ "$(address_of ${host})" = "$own" ]; then matches=$((matches + 1)); else matches=0; sleep 1; fi
done
`;
}

function encodeHelloAsOctal(): string {
  // The header, the flags and the kind of the only section take 21 bytes.
  const message = Buffer.concat([Buffer.alloc(21), BSON.serialize({ hello: 1, $db: 'admin' })]);
  message.writeInt32LE(message.length, 0);
  message.writeInt32LE(OP_MSG, 12);
  return [...message].map((byte) => `\\${byte.toString(8)}`).join('');
}
