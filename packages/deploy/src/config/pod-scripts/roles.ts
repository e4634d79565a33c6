// All pods of a service share their files, so that kubectl can add more. Each takes its role from its number.
import { type Installation, listHostsRunningPart } from '../../installation.ts';
import { SCRATCH_DIR, type Service } from '../../parts.ts';

const READ_POD_NUMBER_SCRIPT = `number=\${POD_NAME##*-}\n`;

const ROLE_SCRIPT_BUILDERS: Partial<Record<Service, (site: Installation) => string>> = {
  'audit-sink': buildAuditRoleScript,
  'crypto-kms': buildKeyFolderScript,
  'hook-runner': buildFailoverRoleScript,
};

/** The lines of `start` that follow the settings in a pod. They set `$number` for a service that has roles. */
export function buildPodRoleScript(site: Installation, service: Service): string {
  const role = ROLE_SCRIPT_BUILDERS[service]?.(site);
  return `export COLONNADE_WAIT_FOR_SETUP=true\n${role === undefined ? '' : READ_POD_NUMBER_SCRIPT + role}`;
}

function buildAuditRoleScript(site: Installation): string {
  const { length } = listHostsRunningPart(site, 'audit-sink');
  const logs = length === 1 ? 'one audit log' : 'two audit logs';
  return `if [ "$number" -ge ${length} ]; then
  echo "$POD_NAME does not run, because this installation has ${logs}, and a log has only one writer. Remove it with: kubectl -n ${site.config.kubernetes} scale statefulset/audit-sink --replicas=${length}" >&2
  exit 78
fi
[ "$number" = 0 ] || AUDIT_LOG_COPY=true
`;
}

/**
 * Extra pods keep their copy of the keys in memory, so they leave none behind. Kubernetes could delete their volumes
 * instead, but then scaling to zero would delete every copy.
 */
function buildKeyFolderScript({ isCluster }: Installation): string {
  return `[ "$number" -lt ${isCluster ? 3 : 1} ] || [ -e "$KMS_STATE_DIR/stream-copy.json" ] || KMS_STATE_DIR=${SCRATCH_DIR}/state\n`;
}

/**
 * The first runner shares its policies, because a standby may be added at any time. Unless colonnade.yaml asks for
 * standbys, it does so only while the stream has room.
 */
function buildFailoverRoleScript(site: Installation): string {
  const role = 'export HOOKS_FAILOVER=first\n[ "$number" = 0 ] || HOOKS_FAILOVER=standby\n';
  if (listHostsRunningPart(site, 'hook-runner').length > 1) return role;
  return `${role}[ "$number" != 0 ] || export HOOKS_FAILOVER_OPTIONAL=true\n`;
}
