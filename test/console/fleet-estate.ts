import { createEstateWriter, type TestStack } from '@colonnade/test-support/stack';
import { fromPlain, toPlain } from '@colonnade/value';
import { MASTER } from './estate.ts';

export const PASSWORD = 'sample-web-password';
/** A name that contains HTML and a bidirectional override, and how the console displays it. */
export const HOSTILE_NAME = { name: '<img src=x>\u202eodd', shown: '<img src=x>\\u202eodd' };

type Row = Record<string, unknown>;

/** Sends a request as the admin, and returns the response with plain JavaScript numbers. */
export async function callAsAdmin(
  { api }: TestStack,
  method: string,
  url: string,
  body?: object,
  headers?: Record<string, string>,
): Promise<Row> {
  return toPlain((await api.call(method, url, body && fromPlain(body), headers)).value ?? null) as Row;
}

/** Creates a small collection tree, three registered minions and three pending ones. */
export async function fillCollectionTree(world: TestStack): Promise<void> {
  const write = createEstateWriter(world.api);
  await world.addMaster(MASTER);
  for (const [id = '', parent] of [['europe'], ['web', 'europe'], ['web-shop', 'web'], ['db'], ['debian']])
    await write.collection(id, parent);
  await callAsAdmin(world, 'POST', '/collections', {
    id: HOSTILE_NAME.name,
    name: `${HOSTILE_NAME.name} name`,
    owner: HOSTILE_NAME.name,
  });
  const pillars = {
    europe: { timezone: 'Europe/Berlin' },
    web: { motd: 'web', app_port: 443, locale: 'C' },
    db: { motd: 'db', max_connections: 200 },
    debian: { apt_mirror: 'deb.example' },
  };
  for (const [id, values] of Object.entries(pillars))
    for (const [name, value] of Object.entries(values))
      await write.pillar({ tgt_type: 'collection', collection_id: id }, name, fromPlain(value));
  await write.pillar({ tgt_type: 'root' }, 'motd', 'base');
  await write.pillar({ tgt_type: 'root' }, 'locale', 'C');
  await write.pillar({ tgt_type: 'root' }, 'password', 'another password', true);
  await write.pillar({ tgt_type: 'collection', collection_id: 'web' }, 'password', PASSWORD, true);
  const systems = {
    'web-1': 'Debian',
    'db-1': 'AlmaLinux',
    'db-2': 'Debian',
    'new-1': 'Debian',
    'new-2': 'Debian',
  };
  for (const [id, name] of Object.entries({ ...systems, [HOSTILE_NAME.name]: HOSTILE_NAME.name }))
    await callAsAdmin(world, 'POST', '/inventories', {
      master: MASTER,
      minion_id: id,
      os: { name },
      ips: ['192.0.2.7'],
    });
  await write.minion(MASTER, 'web-1', ['web-shop']);
  await write.minion(MASTER, 'db-1', ['db']);
  await write.minion(MASTER, 'db-2', ['db']);
}
