// The shell script that prepares a part's pod and then runs its `start` file.

import { shellQuote } from '@colonnade/contracts/shell-quote';
import { getStateDir, type Installation, isStateless } from '../../installation.ts';
import { getConfigDir, isService, type Part, STATE_ROOT } from '../../parts.ts';
import { buildUpgradeWaitProgram, PROVISION_PORT, PROVISIONER_NAME } from './upgrade-order.ts';

export const VOLUME_OWNER_FILE = `${STATE_ROOT}/.owner`;

/** A shell condition: the mounted Secret and the pod's volume belong to the same installation. */
export const SECRET_MATCHES_VOLUME_SCRIPT = `grep -qxFf /secret/owner ${VOLUME_OWNER_FILE}`;

/** A shell condition: the mounted Secret was written with the pod's manifest. */
export const SECRET_MATCHES_MANIFEST_SCRIPT = 'grep -qsxF "$FILES_DIGEST" /secret/digest';

/** Gives a pod the digest of the files that its manifest was written for. */
export const FILES_DIGEST_ENV = {
  name: 'FILES_DIGEST',
  valueFrom: { fieldRef: { fieldPath: "metadata.annotations['colonnade/files']" } },
};

/**
 * Secrets and manifests can be applied at different times. The pod can't wait for a match, because it may be the
 * manifest that is late. The signal is repeated, because process 1 misses it until it has a handler. The kubelet
 * would turn `$$` into `$`.
 */
const RESTART_ON_MATCH_SCRIPT = `is_current() { ${SECRET_MATCHES_MANIFEST_SCRIPT}; }
if ! is_current; then
  echo "The Secret was not written with this pod's manifest. The pod will restart when they match." >&2
  (until is_current; do sleep 5; done; while kill \${$}; do sleep 45; done) &
fi`;

/**
 * The script copies the files, because a mounted Secret is group-readable and the services reject that. It disables
 * core dumps, because they would hold decrypted secrets and a pod has no field for that limit.
 */
export function buildStartScript(site: Installation, part: Part): string {
  const dir = getConfigDir(part);
  const state = getStateDir(site, part);
  const upgradeWaitProgram = buildUpgradeWaitProgram(`http://${PROVISIONER_NAME}:${PROVISION_PORT}`, part);
  return [
    // Process 1 ignores signals that it has no handler for.
    "umask 077; ulimit -c 0; trap 'exit 143' TERM",
    `pod=${isService(part) ? '0' : `\${POD_NAME##*-}`}`,
    ...(isService(part) ? [`node -e ${shellQuote(upgradeWaitProgram)} & wait $!`] : []),
    ...(isStateless(part) ? [] : [buildSecretWaitScript()]),
    RESTART_ON_MATCH_SCRIPT,
    `for file in /secret/$pod.*; do cat "$file" >"${dir}/\${file#/secret/$pod.}"; done`,
    `mkdir -p ${state}`,
    // The kubelet opens every file to the group when it applies fsGroup again.
    ...(isService(part) ? [`find ${state} -maxdepth 0 -perm /077 -exec chmod -R go= {} \\;`] : []),
    `exec sh -e ${dir}/start`,
  ].join('\n');
}

/**
 * A server that started with foreign credentials would let their provisioning pod change its data. Waiting also halts
 * the rollout at its first pod. A full disk must not keep the pod from starting.
 */
function buildSecretWaitScript(): string {
  return `is_own() { [ ! -s ${VOLUME_OWNER_FILE} ] || ${SECRET_MATCHES_VOLUME_SCRIPT}; }
is_own || echo 'Waiting: this volume belongs to another installation than the Secret. Apply files from the right "secrets" folder. See docs/operate/kubernetes.md#if-you-applied-the-wrong-files' >&2
until is_own; do sleep 2; done
cat /secret/owner >${VOLUME_OWNER_FILE}.new && mv ${VOLUME_OWNER_FILE}.new ${VOLUME_OWNER_FILE} || true`;
}
