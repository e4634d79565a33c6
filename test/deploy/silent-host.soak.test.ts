// three-hosts.long.test.ts disconnects only the first host. Here, each host in turn loses its network and comes back.
import { after, before, describe, test } from 'node:test';
import { cutLinkDuringSaltRequests } from './silent-host.ts';
import { type Site, skipWithoutSite, startSite } from './site.ts';

describe('a host that goes silent', { skip: await skipWithoutSite(), timeout: 1_800_000 }, () => {
  let site: Site;

  before(async () => {
    site = await startSite();
    await site.writeSiteConfig();
    await site.operator.run('colonnade deploy apply; colonnade deploy master salt-east');
    await site.operator.run('printf first | colonnade pillar create password --root --secret');
    await site.waitForSaltPassword('first');
  });
  after(() => site?.[Symbol.asyncDispose]());

  for (const index of [0, 1, 2] as const) {
    test(`Salt gets its secret within 20 seconds of losing host ${index + 1}, and the host rejoins`, async (t) => {
      const host = site.hosts.all[index];
      try {
        const lastFailureMs = await cutLinkDuringSaltRequests(site, host, 'first', { isIdleMachine: true });
        t.diagnostic(`the last request failed after ${lastFailureMs} ms`);
      } finally {
        await host.restoreLink();
        await site.retryCommand('colonnade doctor');
      }
    });
  }
});
