import { after, before, describe } from 'node:test';
import { RELEASES } from '@colonnade/test-support/releases';
import { type Site, skipWithoutSite, startSite } from './site.ts';
import { deployRelease, testUpgrade } from './upgrade.ts';

describe('three hosts installed by release 0.5', {
  skip: await skipWithoutSite(),
  timeout: 2_700_000,
}, () => {
  let site: Site;

  before(async () => {
    site = await startSite();
    await deployRelease(RELEASES['0.5'], site);
  });
  after(() => site?.[Symbol.asyncDispose]());

  testUpgrade(() => site);
});
