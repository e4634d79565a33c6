import assert from 'node:assert/strict';
import { copyEstate, type Estate, getAddress, parseAddress, putPillar, type Value } from '../estate.ts';
import { getFileAddress, isInRepository } from '../files.ts';
import { listDeliveries, viewMinions } from '../merge.ts';
import { settle } from '../operations/contents.ts';
import type { FileRecord } from '../run.ts';
import type { User } from '../users.ts';
import type { Invariant } from './invariant.ts';

/** Plans a repository's last commit again, as a nightly check does, however the estate has changed since. */
export const matchingFilesAreServed: Invariant =
  (run) =>
  async ({ step, after, sample, isDue, count }) => {
    const { repository: committed } = step.args as { repository?: string };
    const commits = [...run.commits].filter(
      ([id]) => id in after.repositories && (id === committed || isDue(6)),
    );
    for (const [repository, { head, records }] of sample(commits, 1)) {
      const user = repository === 'shared' ? 'lead' : (`${repository}-lead` as User);
      const { status, body } = await run.world.send(user, {
        route: 'POST /estate-files/plan',
        body: [head, ...records],
      });
      assert.ok(status < 500, body.detail);
      const isMatch = status === 200 && body.problems.length + body.changes.length === 0;
      count(isMatch ? 'matching files' : 'differing files');
      if (!isMatch) continue;
      const fromFiles = viewMinions(readFiles(after, repository, records, (body.kept ?? []).map(getAddress)));
      for (const [key, view] of Object.entries(viewMinions(after)))
        assert.deepEqual(
          listDeliveries(fromFiles[key]),
          listDeliveries(view),
          `the files of ${repository} match, but give ${key} other values`,
        );
    }
  };

/** @param kept the pillars that the plan names as missing from the files */
function readFiles(served: Estate, repository: string, records: FileRecord[], kept: string[]): Estate {
  const estate = copyEstate(served);
  const isOwned = (scope: string) => isInRepository(served, repository, scope);
  for (const [address, { scope }] of Object.entries(served.pillars))
    if (isOwned(scope) && !kept.includes(address)) delete estate.pillars[address];
  for (const key of Object.keys(served.minions))
    if (isOwned(`minion ${key}`)) estate.minions[key] = { collections: [] };
  for (const record of records) {
    const id = String(record.id);
    if (record.kind === 'minion')
      estate.minions[`${record.master}/${id}`] = { collections: record.collections as string[] };
    if (record.kind === 'collection')
      estate.collections[id] = { ...served.collections[id], parent: record.parent as string };
    if (record.kind !== 'pillar') continue;
    const address = getFileAddress(record);
    const value = settle(record.form as Value, served.pillars[address]?.value, 0);
    putPillar(estate, { id: address, ...parseAddress(address), value, hidden: record.hidden === true });
  }
  return estate;
}
