import { KMS_STATE_STREAM, LIMITS, toIsoTime } from '@colonnade/contracts';
import type { MasterRecord, OutsideServiceRecord } from '@colonnade/estate-store';
import type { HealthCheck } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';

type LimitUsage = { owner: string; unit: string; count: number; limit: number; advice: string };

const WARN_SHARE = 0.8;

export const limitUsageCheck: HealthCheck = {
  name: 'limit',
  skipWithout: ['store'],
  warnsWhen:
    "80% of a limit is used: a master's minions or tokens, a service's enrollments, schemas, sign-ins or the state of crypto-kms",
  async run(evidence) {
    const usages: LimitUsage[] = [];
    for (const master of await evidence.store.listMasters())
      usages.push(...(await measureMinions(evidence, master)), ...(await measureTokens(evidence, master)));
    for await (const service of evidence.iterateServices())
      usages.push(...(await measureEnrollments(evidence, service)));
    usages.push(await measureSchemas(evidence), await measureSignIns(evidence), measureKmsState(evidence));
    return usages
      .filter(({ count, limit }) => count >= WARN_SHARE * limit)
      .map(({ owner, unit, count, limit, advice }) => ({
        about: `${unit} of ${owner}`,
        warning: `The ${owner} has ${count} of its ${limit} ${unit}. ${advice}`,
      }));
  },
};

export const describeMinionLimitFix = (master: string): string =>
  `Delete retired minions with "colonnade minion delete ${master} --unseen 30d", or raise MINIONS_PER_MASTER.`;

/** The limit applies only to automatic registration. */
async function measureMinions(
  { store, fleet, config }: HealthEvidence,
  { id, onUnknownMinion }: MasterRecord,
): Promise<LimitUsage[]> {
  if (onUnknownMinion === 'refuse') return [];
  // A missing fleet is already reported, and a second failure must not hide the other limits.
  const count = fleet ? fleet.sizes.get(id) : await store.countMinions({ master: id }).catch(() => undefined);
  if (count === undefined) return [];
  const advice = `At the limit, new hosts get no pillar. ${describeMinionLimitFix(id)}`;
  return [{ owner: `master ${id}`, unit: 'minions', count, limit: config.minionsPerMaster, advice }];
}

async function measureTokens(
  { readValidCredentials }: HealthEvidence,
  master: MasterRecord,
): Promise<LimitUsage[]> {
  const limit = LIMITS.tokensPerMaster;
  if (master.tokenIds.length < WARN_SHARE * limit) return [];
  const count = (await readValidCredentials(master.tokenIds)).filter(({ kind }) => kind !== undefined).length;
  const advice = `Find the unused ones with "colonnade master get ${master.id}", and revoke them with "colonnade master token delete".`;
  return [{ owner: `master ${master.id}`, unit: 'tokens', count, limit, advice }];
}

async function measureEnrollments(
  { readValidCredentials }: HealthEvidence,
  { id, enrolmentIds }: OutsideServiceRecord,
): Promise<LimitUsage[]> {
  const limit = LIMITS.enrolmentsPerService;
  if (enrolmentIds.length < WARN_SHARE * limit) return [];
  const valid = await readValidCredentials(enrolmentIds);
  const [idlest] = valid
    .flatMap(({ id: sid, usedAtMs }) => (usedAtMs === undefined ? [] : { sid, usedAtMs }))
    .sort((a, b) => a.usedAtMs - b.usedAtMs);
  const advice = idlest
    ? `One was last used over HTTP at ${toIsoTime(idlest.usedAtMs)}. If its host is retired, run "colonnade service unenrol ${id} ${idlest.sid}".`
    : `List them with "colonnade service get ${id}", and delete those of retired hosts with "colonnade service unenrol".`;
  return [{ owner: `service ${id}`, unit: 'enrollments', count: valid.length, limit, advice }];
}

async function measureSchemas({ store }: HealthEvidence): Promise<LimitUsage> {
  const advice = 'Delete those that you no longer need with "colonnade schema delete".';
  const count = await store.countSchemas();
  return { owner: 'estate', unit: 'schemas', count, limit: LIMITS.pillarSchemas, advice };
}

async function measureSignIns({ countSignIns }: HealthEvidence): Promise<LimitUsage> {
  const count = await countSignIns();
  const advice = 'Have CI jobs end with "colonnade logout", or lower life_s in the sign-in file.';
  return { owner: 'installation', unit: 'sign-ins', count, limit: LIMITS.signIns, advice };
}

/** The stream holds one snapshot in base64, which reaches its own limit long before the stream is full. */
function measureKmsState({ streams }: HealthEvidence): LimitUsage {
  const bytes = 0.75 * (streams.find(({ name }) => name === KMS_STATE_STREAM)?.bytes ?? 0);
  return {
    owner: 'state of crypto-kms',
    unit: 'KiB',
    count: Math.round(bytes / 1024),
    limit: LIMITS.kmsStateBytes / 1024,
    advice:
      'At the limit, new tokens, sign-ins and keys are refused. Set TOKENS_KEEP_DAYS for crypto-kms and pillar-api to delete expired API tokens, or use "colonnade token delete".',
  };
}
