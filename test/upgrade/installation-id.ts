import assert from 'node:assert/strict';
import type { HealthReport } from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';

/** Waits until an upgraded installation has its ID. No report may take the release's data for lost or foreign. */
export async function waitForInstallationId(fetchHealth: () => Promise<HealthReport>): Promise<string> {
  const mismatches: unknown[] = [];
  const findId = async () => {
    const { installation_id: id, problems } = await fetchHealth();
    mismatches.push(...problems.filter(({ check }) => check === 'installation'));
    return id;
  };
  const id = await waitFor("the installation's ID", findId, { limitMs: 120_000, everyMs: 1000 });
  assert.deepEqual(mismatches, []);
  return id;
}
