// A scheduled backup records its cluster, because a namespace can have the same name in another one.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { splitCertificates } from '@colonnade/service-kit/vitals';
import { kubectl } from '../backup/pods.ts';
import { isInsideCluster } from '../backup/status.ts';
import type { Installation } from '../installation.ts';
import { compareClusters } from '../rehearsal.ts';
import { writePrivateFile } from '../secrets.ts';
import { computeDigest } from '../text.ts';
import { CLUSTER_FILE } from './names.ts';

const POD_CA_FILE = '/var/run/secrets/kubernetes.io/serviceaccount/ca.crt';
/** Kubernetes publishes the same file in every namespace. */
const GET_CA_ARGS = ['get', 'configmap', 'kube-root-ca.crt', '--output=jsonpath={.data.ca\\.crt}'];

/** Unlike a context's name or the API server's address, the CA is the same for every operator and pod. */
async function readCaDigests(site: Installation): Promise<string[]> {
  const pem =
    isInsideCluster(site) && existsSync(POD_CA_FILE)
      ? readFileSync(POD_CA_FILE, 'utf8')
      : await kubectl(site, GET_CA_ARGS)
          .catch(() => kubectl(site, [...GET_CA_ARGS, '--namespace=default']))
          .catch(() => '');
  site.signal.throwIfAborted();
  return splitCertificates(pem).map((block) => computeDigest(block.replaceAll(/\s/gu, '')));
}

export async function addClusterToBackup(site: Installation, dir: string): Promise<void> {
  if (site.config.kubernetes === undefined) return;
  const digests = await readCaDigests(site);
  if (digests.length > 0) writePrivateFile(path.join(dir, CLUSTER_FILE), `${digests.join('\n')}\n`);
}

/** Makes a restore a rehearsal if kubectl's cluster is not the one that the backup comes from. */
export async function detectOtherCluster(site: Installation, dir: string): Promise<void> {
  const file = path.join(dir, CLUSTER_FILE);
  if (site.config.kubernetes === undefined || site.isProduction || !existsSync(file)) return;
  const current = await readCaDigests(site);
  if (current.length > 0)
    return compareClusters(site, readFileSync(file, 'utf8').match(/\S+/gu) ?? [], current);
  site.print(
    'warning: kubectl cannot read the ConfigMap kube-root-ca.crt, so only the name of the namespace tells a rehearsal from production',
  );
}
