// The hosts' note of an upgrade that has begun. It lets a second run finish the upgrade, and keep the first run's backup.
import { z } from 'zod';
import { STARTED_DIGESTS_DIR } from '../hosts/install.ts';
import { runOnHost } from '../hosts/shell.ts';
import { filterReachable, type Installation } from '../installation.ts';

/** A restore empties this folder, so the mark can't outlive the data that it describes. */
export const UPGRADE_MARK_FILE = `${STARTED_DIGESTS_DIR}/upgrade`;

const zUpgradeMark = z.object({
  /** Missing if the hosts could not tell. */
  from: z.string().optional(),
  to: z.string(),
  /** The backup's folder, and the operator's machine that has it. */
  backup: z.object({ dir: z.string(), machine: z.string() }),
});

export type UpgradeMark = z.infer<typeof zUpgradeMark>;

export function parseUpgradeMark(text: string): UpgradeMark | undefined {
  try {
    return zUpgradeMark.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** @throws ColonnadeError `unavailable` */
export function writeUpgradeMarks(site: Installation, mark: UpgradeMark): Promise<void> {
  const script = `mkdir -p ${STARTED_DIGESTS_DIR}; cat >${UPGRADE_MARK_FILE}.new; sync ${UPGRADE_MARK_FILE}.new
mv ${UPGRADE_MARK_FILE}.new ${UPGRADE_MARK_FILE}`;
  return runOnEveryHost(site, script, JSON.stringify(mark));
}

/** @throws ColonnadeError `unavailable` */
export const clearUpgradeMarks = (site: Installation): Promise<void> =>
  runOnEveryHost(site, `rm -f ${UPGRADE_MARK_FILE}`);

async function runOnEveryHost(site: Installation, script: string, input?: string): Promise<void> {
  await Promise.all(filterReachable(site, site.hosts).map((host) => runOnHost(site, host, script, input)));
}
