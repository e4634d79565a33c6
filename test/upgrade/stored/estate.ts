// Pillars, minions and everything else that needs neither reviews nor events.
import assert from 'node:assert/strict';
import { LINK_CLAIM_PREFIX, openSqliteStore } from '@colonnade/estate-store';
import { takeSnapshot } from '@colonnade/test-support/estate-store/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { stringifyOrdered } from '@colonnade/value';
import { requestPillar, requestPillarOnce } from '../request-pillar.ts';
import type { StoredFormat } from './format.ts';
import { isSince, LONG_WAIT, type Site } from './site.ts';

const FIELDS = ['"z":9223372036854775807', '"a":1.0', '"10":"Grüße"'];

export const importRecords = (site: Site, records: string): Promise<string> =>
  site.shell(`cat > records.jsonl <<'END'\n${records}\nEND\ncolonnade import records.jsonl --yes`);

export const requestMerge = async (site: Site, minion: string, secret?: string) =>
  JSON.parse(stringifyOrdered(await requestPillar(site.resolvePath('east'), site.redisPort, minion, secret)));

export const PILLARS: StoredFormat = {
  name: 'pillars, with their history and keys',
  since: '0.1',
  routes: ['/masters', '/collections', '/masters/east/minions'],
  async write(release) {
    await release.shell('colonnade master create east --save east');
    await importRecords(
      release,
      `{"kind": "collection", "id": "web", "name": "web"}
{"kind": "collection", "id": "prod", "name": "prod"}
{"kind": "minion", "master": "east", "id": "web-1", "collections": ["web"]}
{"kind": "minion", "master": "east", "id": "db-1", "collections": ["prod"]}
{"kind": "pillar", "tgt_type": "root", "name": "exact", "value": {${FIELDS}}}
{"kind": "pillar", "tgt_type": "minion", "master": "east", "minion_id": "web-1", "name": "rack", "value": 7}
{"kind": "pillar", "tgt_type": "collection", "collection_id": "prod", "name": "db", "value": {"port": 5432}}`,
    );
    const create = (name: string, value: string) =>
      release.send('POST /pillars', {
        tgt_type: 'collection',
        collection_id: 'web',
        name,
        value,
        is_secret: true,
      });
    const pin = await create('pin', 'first');
    const gone = await create('gone', 'deleted');
    await release.send(`DELETE /pillars/${gone.pid}`);
    await release.shell(`colonnade key rotate pillars
printf second | colonnade pillar replace ${pin.pid}`);
    const versions = await release.send(`GET /pillars/${pin.pid}/versions`);
    assert.equal(versions.items.length, 2);

    return async (site) => {
      assert.partialDeepStrictEqual(await site.send(`GET /pillars/${pin.pid}/versions`), versions);
      assert.equal((await site.send(`POST /pillars/${pin.pid}/reveal`)).value, 'second');
      const exact = await site.shell('colonnade pillar get exact --base --json');
      // 0.1 didn't keep the order of keys.
      for (const part of site.release === '0.1' ? FIELDS : [`{${FIELDS}}`])
        assert.ok(exact.replaceAll(/\s/gu, '').includes(part), exact);
      assert.match(await site.shell('colonnade key list'), /^pillars +1 .*^pillars +2 /msu);
      await site.send(`POST /pillars/${pin.pid}/restore`, { tick: pin.clock });
      await site.shell('colonnade pillar restore gone --collection web --yes');
      assert.equal((await site.send(`POST /pillars/${pin.pid}/reveal`)).value, 'first');
      assert.equal((await site.send(`POST /pillars/${gone.pid}/reveal`)).value, 'deleted');
      // Before 0.3, `start` had Redis users only for the sample's masters.
      if (isSince(site.release, '0.3'))
        assert.partialDeepStrictEqual(await requestMerge(site, 'web-1'), { pin: 'first', rack: 7 });
      else assert.match(site.output, /shop-1\.example.*nginx/su);
    };
  },
};

export const EXPORT: StoredFormat = {
  name: 'an export',
  since: '0.1',
  async write(release) {
    await release.shell(`colonnade collection create saved
printf hunter2 | colonnade pillar create saved --collection saved --secret
colonnade export > export.yaml
colonnade pillar delete saved --collection saved --yes`);
    return async (site) => {
      // The sample's secrets have been rewrapped since the export, because another format rotates the key.
      await site.shell('colonnade import export.yaml --yes --replace-secrets');
      assert.match(await site.shell('colonnade pillar reveal saved --collection saved'), /^hunter2/u);
    };
  },
};

export const TOKENS: StoredFormat = {
  name: 'tokens and revocations',
  since: '0.1',
  routes: ['/tokens', '/revocations'],
  async write(release) {
    const viewer = await release.send('POST /tokens', { sub: 'token/viewer', roles: ['viewer'] });
    const deleted = await release.send('POST /tokens', { sub: 'token/deleted', roles: ['admin'] });
    await release.send(`DELETE /tokens/${deleted.id}`);
    await release.shell('colonnade revocation create --user former');
    return async (site) => {
      await site.send('GET /masters', undefined, viewer.token);
      await assert.rejects(site.send('POST /collections', { name: 'x' }, viewer.token), /"status":403/u);
      await assert.rejects(site.send('GET /masters', undefined, deleted.token), /"status":401/u);
    };
  },
};

export const TASKS: StoredFormat = {
  name: 'templates and tasks',
  since: '0.1',
  routes: ['/tasks/templates', '/tasks'],
  async write(release) {
    await release.send('POST /tasks/templates', { id: 'deploy', name: 'Deploy', schema: { type: 'object' } });
    const task = await release.send('POST /tasks', {
      tpl_id: 'deploy',
      minions: [{ master: 'east', minion_id: 'web-1' }],
      pillars: [{ name: 'password', value: 'for the task', is_secret: true }],
    });
    const { token } = await release.send(`POST /tasks/${task.id}/token`);
    return async (site) =>
      assert.match(
        JSON.stringify(await site.send('GET /identity/pillars', undefined, token)),
        /for the task/u,
      );
  },
};

export const OUTLINES: StoredFormat = {
  name: 'outlines, generated values and CAs',
  since: '0.3',
  routes: ['/authorities'],
  async write(release) {
    await release.shell(`colonnade ca create internal --names '*.svc.example'
cat > app.yaml <<'END'
workers: 16
connections: !ref app:workers
password: !secret correct horse
admin: !generate {type: password}
tls: !generate {type: certificate, ca: internal, names: [app.svc.example]}
END
colonnade pillar create app --collection web --value-file app.yaml`);
    const { app } = await requestMerge(release, 'web-1');
    assert.match(JSON.stringify(app), /"connections":16.*correct horse.*BEGIN CERTIFICATE/su);
    return async (site) => {
      assert.deepEqual((await requestMerge(site, 'web-1')).app, app);
      await site.shell('colonnade pillar rotate app --collection web --field tls');
      assert.notDeepEqual((await requestMerge(site, 'web-1')).app.tls, app.tls);
    };
  },
};

const sendInventory = (site: Site, minion: string, grain: string, version: string) =>
  site.shell(`echo '${JSON.stringify({ hostname: minion, os: { name: 'Debian', version }, properties: { grains: { site: grain } } })}' > inventory.json
as inventories colonnade inventory send east ${minion} --file inventory.json`);

const VERSION_RULE = JSON.stringify({
  all: [
    ...['gt', 'ge'].map((op) => ({ field: 'os.version', op, value: '12.9' })),
    ...['lt', 'le'].map((op) => ({ field: 'os.version', op, value: 14 })),
    { not: { field: 'minion_id', op: 'glob', pattern: 'test-*' } },
  ],
});

export const GRAINS: StoredFormat = {
  name: '!remove, grain references, comparing rules and inventory tokens',
  since: '0.4',
  routes: ['/inventories', '/masters/east/minions/edge-1/inventory'],
  async write(release) {
    await importRecords(
      release,
      `{"kind": "collection", "id": "debian", "name": "debian", "rule": ${VERSION_RULE}}
{"kind": "minion", "master": "east", "id": "edge-1", "collections": []}
{"kind": "minion", "master": "east", "id": "edge-2", "collections": []}
{"kind": "pillar", "tgt_type": "root", "name": "colonnade_merge", "value": {"listen": "deep"}}
{"kind": "pillar", "tgt_type": "root", "name": "listen", "value": {"http": 80, "https": 443}}`,
    );
    await release.shell(`colonnade token create token/east --inventories-of east --save inventories
cat > listen.yaml <<'END'
http: !remove
site: !ref colonnade:grains:site
balancer: !text '\${colonnade:grains:site}-lb'
END`);
    await sendInventory(release, 'edge-1', 'north', '13');
    await sendInventory(release, 'edge-2', 'south', '13');
    await release.shell('colonnade pillar create listen --collection debian --value-file listen.yaml');
    return async (site) => {
      const readListen = async () => (await requestMerge(site, 'edge-1')).listen;
      assert.deepEqual(await readListen(), { https: 443, site: 'north', balancer: 'north-lb' });
      await assert.rejects(site.shell('as inventories colonnade master list'), { code: 4 });
      await sendInventory(site, 'edge-1', 'west', '12.9');
      assert.deepEqual(await readListen(), { http: 80, https: 443 });
    };
  },
};

/** A claim shows only in a race between two writes, so this asks the store itself. */
export const SQLITE_CLAIMS: StoredFormat = {
  name: 'claims',
  since: '0.4',
  async write(release) {
    const link = await release.shell(`colonnade collection create spare >&2
colonnade pillar create port --collection spare --ref listen:https --json`);
    return async (site) => {
      await using store = await openSqliteStore({
        path: site.resolvePath('.colonnade/data/estate/estate.sqlite'),
      });
      const clock = { ...(await takeSnapshot(store)).clock, tick: JSON.parse(link).clock - 1 };
      const write = (name: string) =>
        store.write({
          mutations: [{ kind: 'proposal.delete', id: 'none' }],
          events: [],
          by: 'test',
          atMs: Date.now(),
          basis: { clock, dependsOn: [LINK_CLAIM_PREFIX + name], claims: [] },
        });
      await assert.rejects(write('listen'), { reason: 'raced' });
      await write('unused');
    };
  },
};

export const STRATEGIES: StoredFormat = {
  name: 'a rule with "like", and a default merge strategy',
  since: '0.5',
  async write(release) {
    await importRecords(
      release,
      `{"kind": "collection", "id": "cache", "name": "cache", "rule": {"field": "minion_id", "op": "like", "pattern": "CACHE-[0-9]"}}
{"kind": "minion", "master": "east", "id": "cache-1", "collections": []}
{"kind": "pillar", "tgt_type": "root", "name": "limits", "value": {"files": "many"}}
{"kind": "pillar", "tgt_type": "collection", "collection_id": "cache", "name": "limits", "value": {"memory": "much"}}`,
    );
    await release.shell(
      `colonnade pillar set colonnade_merge --base --value '{"listen": "deep", "*": {"default": "deep"}}'`,
    );
    return async (site) => {
      await site.shell('colonnade minion set east cache-2');
      assert.deepEqual((await requestMerge(site, 'cache-2')).limits, { files: 'many', memory: 'much' });
    };
  },
};

export const STOPS: StoredFormat = {
  name: 'stops',
  since: '0.6',
  async write(release) {
    await importRecords(
      release,
      `{"kind": "collection", "id": "unplaced", "name": "unplaced"}
{"kind": "minion", "master": "east", "id": "stopped", "collections": ["unplaced"]}
{"kind": "minion", "master": "east", "id": "placed", "collections": ["unplaced"]}`,
    );
    await release.shell(`colonnade pillar create colonnade_stop/tuning --collection unplaced --ref 'colonnade_stop:Place this minion' --force
colonnade pillar create colonnade_stop/tuning --minion placed --value null --hidden`);
    return async (site) => {
      assert.ok((await requestMerge(site, 'placed')).exact);
      await assert.rejects(
        requestPillarOnce(site.resolvePath('east'), site.redisPort, 'stopped'),
        /Place this minion/u,
      );
    };
  },
};

export const LOOKUPS: StoredFormat = {
  name: 'lookup secrets',
  since: '0.7',
  async write(release) {
    await release.shell(
      'printf looked-up | colonnade pillar create colonnade_secret/db --minion web-1 --secret --hidden',
    );
    return async (site) => {
      assert.match(JSON.stringify(await requestMerge(site, 'web-1', 'db')), /looked-up/u);
      assert.doesNotMatch(JSON.stringify(await requestMerge(site, 'web-1')), /looked-up/u);
    };
  },
};

/** This comes after every write to the estate, which could make the minion fall behind. */
export const MINION_STATES: StoredFormat = {
  name: "minions' states",
  since: '0.5',
  async write(release) {
    const fetchMinion = (site: Site) => site.send('GET /masters/east/minions/cache-1');
    const waitUntilCurrent = (site: Site) =>
      waitFor("the minion's state", async () => (await fetchMinion(site)).state === 'current', LONG_WAIT);
    await release.shell('colonnade generation run --wait || [ $? = 5 ]');
    await requestMerge(release, 'cache-1');
    await waitUntilCurrent(release);
    const { last_served_at } = await fetchMinion(release);
    return async (site) => {
      await waitUntilCurrent(site);
      assert.equal((await fetchMinion(site)).last_served_at, last_served_at ?? assert.fail('no time'));
    };
  },
};
