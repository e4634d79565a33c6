import {
  buildApiRole,
  buildMergerRole,
  type EstateLocation,
  parseEstateLocation,
} from '@colonnade/estate-store';
import { type Db, MongoClient } from 'mongodb';
import { getExternalMongodbLocation } from '../config/external-mongodb.ts';
import { buildMongodbUrl, DATABASE_NAME } from '../config/mongodb.ts';
import { filterReachable, type Installation, listAddresses, listHostsRunningPart } from '../installation.ts';

const buildDirectUrl = (site: Installation, host: string) =>
  `mongodb://${host}:${site.ports.mongodb}/?directConnection=true`;

function connect({ secrets, timeoutMs = 3000 }: Installation, url: string, asMember = false): MongoClient {
  // Until the first user exists, the members' key is the only way to log in from another host.
  const login = asMember && {
    auth: { username: '__system', password: secrets.get('mongodb-members') },
    authSource: 'local',
    authMechanism: 'SCRAM-SHA-256' as const,
  };
  return new MongoClient(url, {
    ...login,
    tls: true,
    ca: secrets.get('ca.crt'),
    serverSelectionTimeoutMS: timeoutMs,
    socketTimeoutMS: 60_000,
  });
}

async function sendHello(site: Installation, host: string) {
  await using client = connect(site, buildDirectUrl(site, host));
  return await client.db('admin').command({ hello: 1 }, { timeoutMS: site.timeoutMs ?? 5000 });
}

/** @throws Error unless this member is the primary, or a secondary that can see the primary */
export async function probeMongodb(site: Installation, host: string): Promise<string> {
  const { isWritablePrimary, secondary, primary } = await sendHello(site, host);
  if (isWritablePrimary) return 'primary';
  if (secondary && primary) return 'secondary';
  throw new Error(
    secondary
      ? 'no primary: a majority of the members must run'
      : 'not yet a working member of the replica set',
  );
}

/** Makes a member read its certificate's file again. */
export async function reloadMongodbCertificate(site: Installation, host: string): Promise<void> {
  await using client = connect(site, buildDirectUrl(site, host), true);
  await client.db('admin').command({ rotateCertificates: 1 });
}

/**
 * Initiates the replica set, unless a member already belongs to one.
 * @throws Error if a member does not answer
 */
export async function initiateReplicaSet(site: Installation): Promise<void> {
  const hosts = filterReachable(site, listHostsRunningPart(site, 'mongodb'));
  const responses = await Promise.all(hosts.map((host) => sendHello(site, host)));
  if (hosts[0] === undefined || responses.some(({ setName }) => setName)) return;
  await using client = connect(site, buildDirectUrl(site, hosts[0]), true);
  const members = listAddresses(site, 'mongodb').map((host, _id) => ({ _id, host }));
  const settings = { electionTimeoutMillis: 4000, heartbeatIntervalMillis: 1000 };
  await client.db('admin').command({ replSetInitiate: { _id: DATABASE_NAME, members, settings } });
}

/** Finds a host that is still in the replica set although a spare has replaced it in colonnade.yaml. */
export async function findReplacedMember(
  site: Installation,
): Promise<{ lost: string; spare: string } | undefined> {
  const hosts = listHostsRunningPart(site, 'mongodb');
  const responses = await Promise.all(filterReachable(site, hosts).map((host) => sendHello(site, host)));
  for (const response of responses) {
    const members = ((response.hosts ?? []) as string[]).map((member) => member.replace(/:\d+$/u, ''));
    const lost = members.find((host) => !hosts.includes(host));
    const spare = hosts.find((host) => !members.includes(host));
    if (lost !== undefined && spare !== undefined) return { lost, spare };
  }
  return undefined;
}

/**
 * Updates each member's address to match its position in colonnade.yaml. The new member syncs its data automatically.
 */
export async function updateMemberAddresses(site: Installation): Promise<void> {
  await using client = connect(site, buildMongodbUrl(site), true);
  const admin = client.db('admin');
  const { config } = await admin.command({ replSetGetConfig: 1 });
  const addresses = listAddresses(site, 'mongodb');
  const members = config.members.map((member: { _id: number }) => ({
    ...member,
    host: addresses[member._id],
  }));
  await admin.command({
    replSetReconfig: { ...config, version: config.version + 1, members },
    maxTimeMS: 30_000,
  });
}

/** Creates or updates the users: one with minimal privileges for each of the two services, and `admin` for backups. */
export async function provisionMongodb(site: Installation): Promise<void> {
  if (site.config.mongodb !== undefined) return;
  await using client = connect(site, buildMongodbUrl(site), true);
  const db = client.db(DATABASE_NAME);
  const upsertUser = (user: string, role: string) =>
    upsert(db, 'User', user, {
      pwd: site.secrets.get(`mongodb-${user}`),
      roles: [role],
      mechanisms: ['SCRAM-SHA-256'],
    });
  const roles = {
    'pillar-api': buildApiRole(DATABASE_NAME),
    'pillar-merger': buildMergerRole(DATABASE_NAME),
  };
  for (const [user, { createRole, ...permissions }] of Object.entries(roles)) {
    await upsert(db, 'Role', createRole, permissions);
    await upsertUser(user, createRole);
  }
  await upsertUser('admin', 'dbOwner');
}

async function upsert(db: Db, kind: 'Role' | 'User', name: string, body: object): Promise<void> {
  const plural = `${kind.toLowerCase()}s`;
  const existing = await db.command({ [`${plural}Info`]: name });
  const verb = existing[plural].length > 0 ? 'update' : 'create';
  await db.command({ [verb + kind]: name, ...body, writeConcern: { w: 'majority' } });
}

/** The estate's location in MongoDB, with the owner's credentials. */
export function getMongodbEstateLocation(site: Installation): EstateLocation {
  // Unlike a request, a backup or a restore can wait for an election or a busy server.
  const timeouts = { selectTimeoutMs: 30_000 };
  if (site.config.mongodb !== undefined) return { ...getExternalMongodbLocation(site, 'admin'), ...timeouts };
  const login = {
    ...timeouts,
    user: 'admin',
    password: site.secrets.get('mongodb-admin'),
    authDatabase: DATABASE_NAME,
    tls: { caFile: site.secrets.path('ca.crt') },
  };
  return { ...parseEstateLocation(buildMongodbUrl(site)), ...login };
}
