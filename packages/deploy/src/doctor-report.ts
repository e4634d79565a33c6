// Decides where `doctor` runs, and adds the checklist's advice to its findings.
import dns from 'node:dns';
import { isInsideCluster } from './backup/status.ts';
import { OLD_BRIDGE_KEY_FILE } from './bridge-keys.ts';
import {
  adviseOnRehearsal,
  evaluateChecklist,
  fetchMasterSetups,
  formatUnchecked,
  isChecklistLine,
} from './checklist.ts';
import { checkLeftoverPlainRootKeys, runDoctor } from './doctor.ts';
import type { DoctorFinding } from './doctor-finding.ts';
import { runHostDoctor } from './doctor-host.ts';
import { runDoctorJob, warnIfClusterDiffers } from './doctor-job.ts';
import { type Installation, listHostsRunningPart } from './installation.ts';
import { signInAsDoctor } from './key-sign-ins.ts';
import { warnAboutUnusedKeysIfAccepted } from './root-key/unused-secrets.ts';
import { findDirectApiUrl } from './servers/http.ts';
import { getErrorMessage } from './text.ts';

export type DoctorReport = {
  findings: DoctorFinding[];
  /** Lines for standard error, which affect neither the rows nor the exit code. */
  advice: string[];
  /** Reasons to doubt the findings. */
  warnings: string[];
};

/**
 * Checks an installation from this machine, or else from inside its Kubernetes cluster.
 * @throws ColonnadeError `misconfigured` without its secrets
 */
export async function examineInstallation(
  originalSite: Installation,
  timeoutMs: number,
): Promise<DoctorReport> {
  const site = { ...originalSite, timeoutMs };
  if (site.jobHost !== undefined) {
    const advice = `This checked ${site.jobHost}. In the operator's folder, doctor also checks every other host, the masters' credentials and the checklist.`;
    return { findings: await runHostDoctor(site, site.jobHost), advice: [advice], warnings: [] };
  }
  const canReachServers =
    site.config.kubernetes === undefined || isInsideCluster(site) || (await canResolveClusterNames(site));
  if (canReachServers) return await examineFromHere(site);
  try {
    return await examineInCluster(site);
  } catch (error) {
    site.signal.throwIfAborted();
    const warning = `these failures may not be real, because this machine can't resolve the cluster's names, and doctor could not run in the cluster (${getErrorMessage(error)}). See docs/operate/kubernetes.md#check-the-installation.`;
    return { ...(await examineFromHere(site)), warnings: [warning] };
  }
}

type TimedSite = Installation & { timeoutMs: number };

function canResolveClusterNames(site: TimedSite): Promise<boolean> {
  // Unlike a pod's name, this one exists even while nothing runs.
  const [name = ''] = listHostsRunningPart(site, 'pillar-api');
  return new Promise((resolve) => {
    setTimeout(resolve, site.timeoutMs, false).unref();
    dns.lookup(name, {}, (error) => resolve(!error));
  });
}

async function examineFromHere(site: TimedSite): Promise<DoctorReport> {
  const masters = findDirectApiUrl(site)
    .then(async (api) => fetchMasterSetups(await signInAsDoctor(site, api), api))
    .catch((error: unknown) => new Error(getErrorMessage(error)));
  const findings = await runDoctor(site, site.timeoutMs);
  return { findings, advice: evaluateChecklist(site, await masters), warnings: [] };
}

/** Adds what the pod cannot see, because it has only some of the secrets and no kubectl. */
async function examineInCluster(site: TimedSite): Promise<DoctorReport> {
  const { findings, notes } = await runDoctorJob(site);
  const advice = notes.filter(isChecklistLine);
  const rehearsalAdvice = adviseOnRehearsal(site);
  if (rehearsalAdvice !== undefined && !advice.includes(rehearsalAdvice)) advice.unshift(rehearsalAdvice);
  if (site.secrets.has(OLD_BRIDGE_KEY_FILE))
    advice.push(
      formatUnchecked(
        'whether idle masters have the new bridge key. Request a pillar on each one, and run doctor again.',
      ),
    );
  const warnings = new Set<string>();
  const print = (note: string) => void warnings.add(note.replace(/^warning: /u, ''));
  for (const note of notes) if (note.startsWith('warning: ')) print(note);
  await Promise.all([
    warnIfClusterDiffers({ ...site, print }),
    warnAboutUnusedKeysIfAccepted({ ...site, print }),
  ]);
  return { findings: [...findings, ...checkLeftoverPlainRootKeys(site)], advice, warnings: [...warnings] };
}
