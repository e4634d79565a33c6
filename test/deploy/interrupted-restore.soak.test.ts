import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIST_PART_UNITS } from './part-units.ts';
import { startSingleHost } from './single-host.ts';
import { skipWithoutSite } from './site.ts';

const RESTORE = 'colonnade backup restore backup';
/** The SSH calls that write a mark, copy data or start a process. */
const STEPS = /[.]new|cat >|tar -x|^sh -e.$/u;
/** Keeps only the code, because unpacking it takes longer than any other step. */
const WIPE = `set -e; cd /etc/systemd/system; systemctl kill --signal KILL $(${LIST_PART_UNITS})
systemctl disable --quiet --now colonnade-*; rm -r colonnade-* /etc/colonnade /var/lib/colonnade`;

test('a restore that is killed at any step can be run again', {
  skip: await skipWithoutSite(),
  timeout: 2_700_000,
}, async (t) => {
  await using site = await startSingleHost();
  const { operator, host } = site;
  const readEstate = async () =>
    (await operator.run('colonnade pillar list --json; colonnade master list --json')).replaceAll(
      /"etag":"[^,}]+/gu,
      '',
    );
  const estate = await readEstate();
  let step = 0;
  for (let isKilled = true; isKilled;) {
    step += 1;
    isKilled = false;
    await t.test(`step ${step}`, async () => {
      await host.sh(WIPE);
      const wasKilled = await site.killAfter(RESTORE, STEPS, step);
      if (wasKilled)
        assert.doesNotMatch(await operator.run(`${RESTORE} 2>&1`), /warning: this (?!backup is .* old)/u);
      assert.equal(await readEstate(), estate);
      await site.assertReveals();
      await site.assertAudited();
      isKilled = wasKilled;
    });
  }
  assert.ok(step > 15, `only ${step} steps`);
  await operator.assertRefused(RESTORE, /has data already/u);
  assert.equal(await operator.run('colonnade deploy apply --dry-run'), '');
});
