// Backup and restore in Kubernetes. kubectl takes the place of SSH, and `in-pod.ts` talks to the servers.

import { createReadStream } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { type RunningProgram, startProgram } from '@colonnade/service-kit/subprocess';
import { createFirstInstallSecrets } from '../first-install.ts';
import { getStateDir, type Installation, listHostsRunningPart, withEventsWorkload } from '../installation.ts';
import { type Part, SCRATCH_DIR, SERVICES, THIRD_PARTY_SERVERS, toPart } from '../parts.ts';
import { readOutput, saveOutput, startTar } from '../program.ts';
import { isRehearsal, recordProduction, recordRehearsalDatabase } from '../rehearsal.ts';
import { retryWithProgress } from '../retry.ts';
import { getRootKeyId } from '../root-key/keys.ts';
import { assertRootKeysMatchConfig, deletePlainKeys, protectRootKeys } from '../root-key/protect.ts';
import { warnAboutUnusedKeys } from '../root-key/unused-secrets.ts';
import { buildManifestGroups } from '../runtimes/kubernetes/files.ts';
import { buildServerBackupPod, IN_POD_PROGRAM } from '../runtimes/kubernetes/pods.ts';
import { recordServerLayout } from '../runtimes/kubernetes/server-layout.ts';
import { VOLUME_OWNER_FILE } from '../runtimes/kubernetes/start.ts';
import { TLS_ROTATOR_NAME } from '../runtimes/kubernetes/tls-rotator.ts';
import { buildVolumeClaim, getWorkloadRef } from '../runtimes/kubernetes/workloads.ts';
import { computeDigest, getErrorMessage } from '../text.ts';
import { renewReplacedAdminToken } from './admin-token.ts';
import { HOOK_LEADER_METRIC_PATTERN, listFoldersToRestore, type StateFolder } from './folders.ts';
import { readClusterRestoreMark, setAsidePartialRestore } from './interrupted-in-cluster.ts';
import { type BackupManifest, ESTATE_FILE, LAST_BACKUP_FILE } from './manifest.ts';
import { assertNatsCanLoad, readNatsRequirement } from './nats-version.ts';
import { restoreOperatorFiles } from './operator-files.ts';
import { buildPackerProgram } from './packer.ts';
import { kubectl, startInPod, startPod, startVolumePod } from './pods.ts';
import { runPreflight } from './preflight.ts';
import { computeRestoreId, RESTORE_MARK_KEY, RESUME_NOTICE } from './restore-mark.ts';
import { saveServers } from './servers.ts';
import type { BackupSource } from './source.ts';
import { getTailFile, measureTail } from './stream-tail.ts';
import { discardTrialToken } from './trial-cleanup.ts';

/** The estate and streams are staged in this folder inside the pod. */
const STAGING_DIR = `${SCRATCH_DIR}/backup`;
/** Prints a page or the error, because a runner that is down must not stop a backup. */
const PRINT_PAGE_SCRIPT =
  'fetch(process.argv[1], { signal: AbortSignal.timeout(5000) }).then((page) => page.text()).then(console.log, console.log)';

/** Starts the pod `backup`, which reaches the servers. @throws ColonnadeError `misconfigured`, `unavailable` */
export async function openKubernetesBackupSource(site: Installation): Promise<BackupSource> {
  const keySecret = await requireMatchingClusterRootKey(site);
  const pod = await startPod(site, 'backup', buildServerBackupPod(site));
  const runStep = async (step: string) =>
    (await readOutput(pod.start(`node ${IN_POD_PROGRAM} ${step}`))).split('\n').filter((line) => line !== '');
  return {
    async check() {
      const warnings = await runStep('check');
      // This comes second, because after files from a wrong folder, it is the real key that looks unused.
      // A backup does not need the right to list Secrets.
      await warnAboutUnusedKeys(site, keySecret).catch((error) =>
        site.print(`warning: cannot look for unused root keys: ${getErrorMessage(error)}`),
      );
      return warnings;
    },
    findLeader: () =>
      findLeader(site, (url) => readOutput(pod.start(`node -e '${PRINT_PAGE_SCRIPT}' ${url}`))),
    async saveServers(dir) {
      const warnings = await runStep(`save-live ${STAGING_DIR}`);
      await pipe(
        pod.start(`tar -czf - -C ${STAGING_DIR} .`),
        startTar(site, '-xzf', '-', '--no-same-owner', '--no-overwrite-dir', '-C', dir),
      );
      return warnings;
    },
    async saveFolder(folder, file) {
      const isRunning = await readOutput(startInPod(site, getPodName(folder), 'true')).then(
        () => true,
        () => false,
      );
      if (isRunning) return await saveFolder(site, folder, file);
      await using volume = await startVolumePod(site, buildVolumeClaim(site, folder).metadata.name);
      await saveFolder(site, folder, file, volume.start);
    },
    [Symbol.asyncDispose]: pod[Symbol.asyncDispose],
  };
}

/** For a job in the installation's namespace, which may neither create pods nor read Secrets. */
export function createInClusterBackupSource(site: Installation): BackupSource {
  const fetchPage = (url: string) =>
    fetch(url, { signal: AbortSignal.timeout(5000) })
      .then((page) => page.text())
      .catch(() => '');
  return {
    check: () => runPreflight(site),
    findLeader: () => findLeader(site, fetchPage),
    saveServers: (dir) => saveServers(site, dir),
    saveFolder: (folder, file) => saveFolder(site, folder, file),
    [Symbol.asyncDispose]: async () => {},
  };
}

const getPodName = ({ host }: StateFolder): string => host.replace(/\..*/u, '');

async function saveFolder(
  site: Installation,
  folder: StateFolder,
  file: string,
  start = (script: string) => startInPod(site, getPodName(folder), script),
): Promise<void> {
  const program = buildPackerProgram({ part: folder.part, dir: getStateDir(site, folder.part) });
  await saveOutput(start('exec node -'), file, program);
  // `kubectl exec` can lose the end of a long output, and still succeed.
  await readOutput(startProgram('gzip', ['-t', path.resolve(file)], { signal: site.signal }));
}

/** Asks every runner, including those that kubectl has added. */
async function findLeader(
  site: Installation,
  fetchPage: (url: string) => Promise<string>,
): Promise<string | undefined> {
  const outputFlag = '--output=jsonpath={.spec.replicas}';
  const runnerCount = Number(await kubectl(site, ['get', getWorkloadRef('hook-runner'), outputFlag]));
  if (runnerCount < 2) return undefined;
  for (let index = 0; index < runnerCount; index += 1) {
    const host = `hook-runner-${index}.hook-runner.${site.config.kubernetes}.svc`;
    const url = `http://${host}:${site.ports['hook-runner']}/metrics`;
    if (HOOK_LEADER_METRIC_PATTERN.test(await fetchPage(url))) return host;
  }
  return undefined;
}

/**
 * Installs into a namespace that has no volumes yet, or only those of an interrupted restore.
 * @throws ColonnadeError `misconfigured`, `unavailable`
 */
export async function restoreInCluster(
  site: Installation,
  dir: string,
  manifest: BackupManifest,
  verify: boolean,
): Promise<void> {
  assertRootKeysMatchConfig(site);
  assertNatsCanLoad(site, (await readNatsRequirement(dir, manifest.streams)).writer);
  const id = computeRestoreId(site, manifest);
  const claims =
    (await kubectl(site, ['get', 'persistentvolumeclaims', '--output=name'])).match(/\S+/gu) ?? [];
  const mark = await readClusterRestoreMark(site);
  const isLoaded = claims.length > 0 && mark?.phase === 'starting' && mark.id === id;
  if (claims.length > 0 && !isLoaded && mark?.phase !== 'loading') {
    throw new ColonnadeError(
      'misconfigured',
      `the namespace ${site.config.kubernetes} has volumes already: name a new namespace as "kubernetes", or delete this one`,
    );
  }
  if (mark?.phase === 'loading') await setAsidePartialRestore(site, claims);
  discardTrialToken(site, manifest);
  await renewReplacedAdminToken(site, dir);
  createFirstInstallSecrets(site.secrets, manifest.sealed_only === true);
  protectRootKeys(site);
  await restoreOperatorFiles(site, dir);
  recordServerLayout(site);
  recordProduction(site);
  // A cluster has one tls-rotator, so a trial restore must not take its permissions away.
  const groups = buildManifestGroups(site).filter(([group]) => group !== TLS_ROTATOR_NAME);
  const applyGroups = (names: readonly string[]) =>
    applyManifests(
      site,
      groups.flatMap(([group, items]) => (names.includes(group) ? items : [])),
    );
  if (isLoaded) site.print(RESUME_NOTICE);
  else {
    await applyGroups(['namespace', 'backup']);
    await recordInOperatorSecret(site, RESTORE_MARK_KEY, mark?.id === id ? `loading ${id}` : 'loading');
    site.print('starting the servers');
    // Hold back the provisioning pod, which would create empty streams.
    await applyGroups(THIRD_PARTY_SERVERS);
    site.print(`restoring the backup of ${manifest.created_at}`);
    await loadServers(site, dir, manifest, { verify, id, isRepeated: mark?.id === id });
    await loadVolumes(site, dir, manifest);
    await recordInOperatorSecret(site, LAST_BACKUP_FILE, manifest.created_at);
    await recordInOperatorSecret(site, RESTORE_MARK_KEY, `starting ${id}`);
  }
  recordRehearsalDatabase(site);
  site.print('starting the services');
  await applyGroups(groups.map(([group]) => group));
  await waitUntilReady(site, SERVICES);
  deletePlainKeys(site);
  if (site.config.tls_rotator && !isRehearsal(site))
    site.print('to move tls-rotator here, run "colonnade deploy files out && kubectl apply -k out"');
}

const applyManifests = (site: Installation, items: readonly object[]) =>
  kubectl(site, ['apply', '--filename=-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));

async function loadVolumes(site: Installation, dir: string, manifest: BackupManifest): Promise<void> {
  for (const folder of listFoldersToRestore(site, manifest)) {
    const claim = buildVolumeClaim(site, folder);
    await applyManifests(site, [claim]);
    await using volume = await startVolumePod(site, claim.metadata.name);
    // Without an owner, any installation's pod would take the volume.
    const unpack = `${folder.unpack}; echo ${getRootKeyId(site)} >${VOLUME_OWNER_FILE}`;
    await readOutput(volume.start(unpack), createReadStream(path.join(dir, folder.file)));
  }
}

async function loadServers(
  site: Installation,
  dir: string,
  { streams }: BackupManifest,
  { verify, id, isRepeated }: { verify: boolean; id: string; isRepeated: boolean },
): Promise<void> {
  await using pod = await startPod(site, 'backup', buildServerBackupPod(site));
  // The ID lets the next run keep the estate in an outside MongoDB, so it must never vouch for one that was there before.
  // If the check fails, `load` reports why.
  const check = `if node ${IN_POD_PROGRAM} require-empty 2>/dev/null; then echo empty; fi`;
  if (site.config.mongodb !== undefined && (await readOutput(pod.start(check))) === 'empty')
    await recordInOperatorSecret(site, RESTORE_MARK_KEY, `loading ${id}`);
  const files = [ESTATE_FILE, ...streams.flatMap((name) => [`${name}.json`, `${name}.snapshot`])];
  const tails = streams.filter((name) => measureTail(dir, name) > 0).map((name) => getTailFile('.', name));
  const step = `load ${STAGING_DIR} ${verify} ${isRepeated}`;
  await pipe(
    startTar(site, '-czf', '-', '-C', dir, ...files, ...tails),
    pod.start(`mkdir ${STAGING_DIR}; tar -xzf - -C ${STAGING_DIR}; node ${IN_POD_PROGRAM} ${step}`),
  );
}

/**
 * Guards against kubectl pointing at another cluster, whose backup these secrets could not decrypt.
 * @returns the name of the Secret that holds the root key
 * @throws ColonnadeError `misconfigured`, `unavailable`
 */
export async function requireMatchingClusterRootKey(site: Installation): Promise<string> {
  const outputFlag = '--output=jsonpath={.spec.template.spec.volumes[?(@.name=="secret")].secret.secretName}';
  const name = await kubectl(site, ['get', getWorkloadRef('crypto-kms'), outputFlag]);
  const { data } = JSON.parse(await kubectl(site, ['get', 'secret', name, '--output=json']));
  const read = (file: string) => String(Buffer.from(data[`0.${file}`] ?? '', 'base64'));
  if ((read('root-key.id') || computeDigest(read('kms-root-key'))) === getRootKeyId(site)) return name;
  throw new ColonnadeError(
    'misconfigured',
    `the namespace ${site.config.kubernetes} has another root key than ${site.secrets.path('root-key')}: check "kubectl config current-context"`,
  );
}

/**
 * Pipes one program's output into another.
 * @throws ColonnadeError `unavailable` with the errors of both
 */
async function pipe(producer: RunningProgram, consumer: RunningProgram): Promise<void> {
  producer.input.end();
  const consumerDone = readOutput(consumer, producer.output).finally(() => producer.output.destroy());
  const failures = (await Promise.allSettled([producer.ended, consumerDone])).filter(
    (result) => result.status === 'rejected',
  );
  if (failures.length > 0)
    throw new ColonnadeError('unavailable', failures.map(({ reason }) => getErrorMessage(reason)).join('; '));
}

/**
 * Writes to the Secret that `doctor` and the provisioning pod read. A later `kubectl apply` keeps keys that it did not write.
 */
export const recordInOperatorSecret = (site: Installation, key: string, value: string): Promise<string> =>
  kubectl(site, [
    'patch',
    'secret',
    'operator',
    `--patch=${JSON.stringify({ stringData: { [key]: value } })}`,
  ]);

async function waitUntilReady(site: Installation, parts: readonly Part[]): Promise<void> {
  for (const workload of withEventsWorkload(site, parts)) {
    await retryWithProgress(site, workload, async () => {
      const { spec, status } = JSON.parse(
        await kubectl(site, ['get', getWorkloadRef(workload), '--output=json']),
      );
      const ready = status.readyReplicas ?? 0;
      // kubectl may have scaled the service below its count in colonnade.yaml.
      const expected = Math.min(spec.replicas || 1, listHostsRunningPart(site, toPart(workload)).length);
      if (ready < expected)
        throw new Error(
          `${ready} of ${expected} pods are ready: see "kubectl logs ${getWorkloadRef(workload)}"`,
        );
    });
  }
}
