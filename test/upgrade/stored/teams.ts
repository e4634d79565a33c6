// The fields that teams add to tokens, subscriptions, protections, repositories and deleted collections.
import assert from 'node:assert/strict';
import { importRecords } from './estate.ts';
import { createService, receiveEvents, waitForBacklog } from './events.ts';
import type { StoredFormat } from './format.ts';
import type { Site } from './site.ts';

export const TEAM_SETTINGS = {
  store: { collections: ['store', 'kiosk'], minions: ['east/store-*'], services: ['store-*'] },
};

const createPillar = (site: Site, collection_id: string, name: string) =>
  site.send('POST /pillars', {
    tgt_type: 'collection',
    collection_id,
    name,
    value: 'hunter2',
    is_secret: true,
  });

const sendAsMember = async (site: Site, request: string) =>
  site.send(request, undefined, await site.readText('member/token'));

export const TEAM_ROLES: StoredFormat = {
  name: "a team's roles and repository",
  since: '0.7',
  async write(release) {
    await importRecords(
      release,
      `{"kind": "collection", "id": "store", "name": "store"}
{"kind": "collection", "id": "kiosk", "name": "kiosk"}
{"kind": "collection", "id": "bank", "name": "bank"}
{"kind": "minion", "master": "east", "id": "store-1", "collections": ["store"]}`,
    );
    const own = await createPillar(release, 'store', 'own');
    const foreign = await createPillar(release, 'bank', 'foreign');
    await release.shell(`colonnade token create token/member --team store --role editor --role secret-reader --save member
colonnade repository create store --team store`);
    return async (site) => {
      assert.equal((await sendAsMember(site, `POST /pillars/${own.pid}/reveal`)).value, 'hunter2');
      await assert.rejects(sendAsMember(site, `POST /pillars/${foreign.pid}/reveal`), /"status":403/u);
      const files = await site.shell(
        'as member colonnade pull store --repository store >&2; cat store/collections/*',
      );
      assert.match(files, /own: !secret/u);
    };
  },
};

export const COLLECTION_HOLDERS: StoredFormat = {
  name: 'the team that held a deleted collection',
  since: '0.7',
  async write(release) {
    const { pid } = await createPillar(release, 'kiosk', 'closed');
    for (const route of [`/pillars/${pid}`, '/collections/kiosk']) await release.send(`DELETE ${route}`);
    await release.send('POST /collections', { id: 'kiosk', name: 'kiosk' });
    const versions = await sendAsMember(release, `GET /pillars/${pid}/versions`);
    assert.equal(versions.items.length, 2);
    return async (site) =>
      assert.partialDeepStrictEqual(await sendAsMember(site, `GET /pillars/${pid}/versions`), versions);
  },
};

export const TEAM_SUBSCRIPTIONS: StoredFormat = {
  name: "a team's subscription",
  since: '0.7',
  async write(release) {
    const key = await createService(release, 'store-till');
    await release.shell('as member colonnade subscription set store-till pillar.created');
    await createPillar(release, 'kiosk', 'before');
    await waitForBacklog(release, 'store-till', 1);
    return async (site) => {
      const subscription = await site.send('GET /services/store-till/subscription');
      assert.partialDeepStrictEqual(subscription, { events: ['pillar.created'], team: 'store' });
      assert.equal(subscription.scope, undefined);
      await createPillar(site, 'bank', 'unseen');
      await createPillar(site, 'kiosk', 'after');
      const events = await receiveEvents(site, key, 2);
      assert.deepEqual(
        events.map(({ data }) => data.name),
        ['before', 'after'],
      );
    };
  },
};

/** Ann is in the group `admin`, and the protection doesn't name her. */
export const APPROVER_GROUPS: StoredFormat = {
  name: 'approver groups',
  since: '0.7',
  async write(release) {
    await release.shell(`colonnade collection create ledger; colonnade minion set east ledger-1 --collection ledger
colonnade protection set ledger --collection ledger --approver-group admin
propose approved pillar create approved --collection ledger --value 1
propose unapproved pillar create unapproved --collection ledger --value 2
as_ann colonnade proposal approve "$(cat approved)" --yes`);
    return async (site) => {
      await site.shell(`colonnade proposal apply "$(cat approved)"
as_ann colonnade proposal approve "$(cat unapproved)" --apply --yes`);
      assert.match(await site.shell('colonnade explain ledger-1'), /^approved +1 .*^unapproved +2 /msu);
    };
  },
};
