import { waitFor } from '@colonnade/test-support/wait-for';
import { type BusyHost, startBusyHost } from '../../deploy/busy-host.ts';
import { LONG_WAIT, skipWithoutSite } from '../../deploy/site.ts';
import type { BenchFigure, BenchRow } from '../figure.ts';
import { computeSpread } from '../measure.ts';
import { writeMixedTraffic } from '../support/audit-traffic.ts';
import { useBundles } from '../support/bench-stack.ts';

const MAX_DELAY_MS = 5000;
/** The load's own master must stay below its limit of minions, so that new ones can register. */
const LARGE_MASTER = 'salt-west';

/** It backs up only once, because a round takes a minute or more. */
export const backupFigure: BenchFigure = {
  name: 'backup',
  about: 'what a backup delays, with 100 minions and 10 MB of audit log (--large: 10,000 and 1 GB)',
  async measure({ large, report }) {
    const reason = await skipWithoutSite();
    if (reason) {
      report(`skipped: ${reason}`);
      return [];
    }
    // Only the bundled CLI can install a host.
    await useBundles();
    report('installing a host');
    await using site = await startBusyHost();
    await addAuditLog(site, large ? 1e9 : 1e7);
    report('adding the minions');
    await addMinions(site, large ? 10_000 : 100);
    report('backing up');
    const ours = await measureBackup(site);
    const buildRow = (what: string, unit: string, key: keyof typeof ours, atMost?: number): BenchRow => ({
      what,
      unit,
      better: 'lower',
      ours: computeSpread([ours[key]]),
      ...(atMost !== undefined && { goal: { text: `≤ ${atMost} ${unit}`, met: ours[key] <= atMost } }),
    });
    return [
      buildRow('the slowest write during a backup', 'ms', 'writeMs', MAX_DELAY_MS),
      buildRow('the longest time from a write to its hook', 'ms', 'hookMs', MAX_DELAY_MS),
      buildRow('failed requests of a known minion', 'requests', 'knownFailures', 0),
      buildRow('failed requests of new minions, which recover', 'requests', 'newFailures'),
      buildRow('health reports that fail or have a problem', 'reports', 'healthFailures', 0),
      buildRow('the whole backup', 'ms', 'totalMs'),
    ];
  },
};

/** Uses a subfolder, where audit-sink neither compresses nor removes the files. */
async function addAuditLog({ operator, host, ssh }: BusyHost, bytes: number): Promise<void> {
  await operator.run('mkdir earlier');
  await writeMixedTraffic(operator.resolvePath('earlier'), bytes, 'none');
  await operator.run(`tar -c earlier | ssh ${ssh.join(' ')} ${host.address} tar -x -C /var/lib/colonnade/audit-sink
rm -r earlier`);
}

async function addMinions({ operator, host, callApi }: BusyHost, count: number): Promise<void> {
  await operator.run(`colonnade master create ${LARGE_MASTER}`);
  const records = Array.from({ length: count }, (_, index) => ({
    kind: 'minion',
    master: LARGE_MASTER,
    id: `m${index}`,
  }));
  const body = records.map((record) => JSON.stringify(record)).join('\n');
  await callApi('/import', body, { 'content-type': 'application/x-ndjson' });
  const countFolders = `ls -d /var/lib/colonnade/hook-runner/state/share/${LARGE_MASTER}/*/rules | wc -l`;
  const isGenerated = async () => Number(await host.sh(countFolders)) >= count;
  await waitFor('their first generation', isGenerated, { ...LONG_WAIT, everyMs: 3000, limitMs: 600_000 });
}

async function measureBackup(site: BusyHost) {
  let totalMs = 0;
  const { writes, failures } = await site.runUnderLoad(async () => {
    const startMs = performance.now();
    await site.operator.run('colonnade backup create measured');
    totalMs = performance.now() - startMs;
  });
  return {
    totalMs,
    writeMs: Math.max(...writes.map(({ startMs, endMs }) => endMs - startMs)),
    hookMs: Math.max(...writes.map(({ startMs, hookMs }) => hookMs - startMs)),
    knownFailures: failures['known minion'].length,
    newFailures: failures['new minion'].length,
    healthFailures: failures.health.length,
  };
}
