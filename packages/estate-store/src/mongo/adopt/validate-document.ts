import {
  hasEncMarker,
  hasNestedEncMarker,
  LIMITS,
  parseEnv,
  TGT_TYPES,
  type TgtType,
  zCollectionId,
  zEnc,
  zEnvName,
  zMasterId,
  zMinionId,
  zPillarName,
  zTaskId,
  zTemplateId,
  zUserSub,
} from '@colonnade/contracts';
import { isValue, toCanonicalBytes, type Value } from '@colonnade/value';
import { ObjectId } from 'mongodb';
import type { PillarRecord } from '../../records/pillars.ts';
import { getKid } from '../../rules/key-use.ts';
import { getPillarMaster } from '../../rules/pillar-target.ts';
import { NO_KID } from '../schema.ts';
import { readStoredValue } from '../stored-value.ts';
import {
  extractPillarFields,
  type ForeignDocument,
  formatDocumentId,
  type SourceFieldNames,
} from './fields.ts';

/** Why a document cannot be adopted. */
export type AdoptionProblem =
  | 'pid'
  | 'tgt_type'
  | 'tgt_id'
  | 'name'
  /** The pillarenv is not in Salt.Box's canonical form for the target. */
  | 'pillarenv'
  /** A collection's pillar names no owner, or the collection has a different owner. */
  | 'owner'
  | 'is_secret'
  /** `created_by` or `updated_by` is not a string, or `created_at` or `updated_at` is not a date. */
  | 'origin'
  /** The value contains a type that JSON does not have. */
  | 'value_type'
  | 'value_size'
  /** The value is marked secret, but is not encrypted in exactly version 1 of Salt.Box's format. */
  | 'not_sealed'
  /** The value is encrypted, but not marked secret. */
  | 'not_secret'
  /** When adopting in place, a foreign field has the name of one of ours and would be mistaken for it. */
  | 'reserved'
  /** The value is encrypted with a key that is closed to new writes. */
  | 'kid_closed'
  /** The estate has another pillar with this pid, or with this target, name and pillarenv. */
  | 'taken'
  /** An earlier document of the collection has this pid, or this target, name and pillarenv. */
  | 'twice';

export type DocumentValidation = { id: string } & (
  | { record: PillarRecord }
  | { problems: readonly AdoptionProblem[] }
);

type RawFields = Record<keyof SourceFieldNames, unknown>;

export type ValidateDocumentOptions = {
  fields: SourceFieldNames;
  /** The documents themselves become pillars, so they must not already use our field names. */
  inPlace: boolean;
  /** The user and time of the adoption, used as defaults for a document that lacks its own. */
  by: string;
  atMs: number;
};

/**
 * Runs the checks on a document that do not need the estate.
 * @returns the record that it would become, with tick 0, or everything that is wrong with it
 */
export function validateDocument(
  document: ForeignDocument,
  options: ValidateDocumentOptions,
): DocumentValidation {
  const id = formatDocumentId(document._id);
  const raw = extractPillarFields(document, options.fields);
  const pid = hasForeignPidOrTick(document, options) ? undefined : readPid(raw.pid);
  const value = readValue(raw.value);
  const problems: readonly AdoptionProblem[] = [
    ...problemIf('pid', pid === undefined),
    ...checkTarget(raw),
    ...problemIf('name', !zPillarName.safeParse(raw.name).success),
    ...problemIf('is_secret', raw.is_secret !== undefined && typeof raw.is_secret !== 'boolean'),
    ...problemIf('origin', !hasValidOrigin(raw)),
    ...checkValue(value, raw.is_secret === true),
  ];
  if (problems.length > 0 || pid === undefined || value === undefined) return { id, problems };
  const record = { pid, value, ...readTarget(raw), ...readOrigin(raw, document._id, options) };
  return options.inPlace && hasReservedField(document, record)
    ? { id, problems: ['reserved'] }
    : { id, record };
}

/**
 * Whether the document already uses one of our field names. A running estate may have filled in these fields, so a
 * value that matches what we would write is not a conflict.
 */
function hasReservedField(document: ForeignDocument, record: PillarRecord): boolean {
  const { kid, of_master: master, value_json: text } = document;
  const { tgtType, tgtId, pillarenv, value, isSecret } = record;
  const expectedKid = getKid(value) ?? (isSecret ? NO_KID : undefined);
  return (
    ((kid ?? undefined) !== undefined && kid !== expectedKid) ||
    ((master ?? undefined) !== undefined && master !== getPillarMaster(tgtType, tgtId, pillarenv)) ||
    (text ?? undefined) !== undefined
  );
}

function readTarget(raw: RawFields) {
  return {
    tgtType: raw.tgt_type as TgtType,
    tgtId: raw.tgt_id as string,
    tick: 0,
    pillarenv: raw.pillarenv as string,
    name: raw.name as string,
    isSecret: raw.is_secret === true,
  };
}

/** Null is treated like an absent field. */
function hasValidOrigin({ created_by, updated_by, created_at, updated_at }: RawFields): boolean {
  const isString = (field: unknown) => typeof (field ?? '') === 'string';
  const isDate = (field: unknown) => (field ?? undefined) === undefined || isValidDate(field);
  return isString(created_by) && isString(updated_by) && isDate(created_at) && isDate(updated_at);
}

function readOrigin(raw: RawFields, id: unknown, { by, atMs }: ValidateDocumentOptions) {
  const defaultCreatedAtMs = id instanceof ObjectId ? id.getTimestamp().getTime() : atMs;
  const createdBy = (raw.created_by as string | null | undefined) ?? by;
  const createdAtMs = isValidDate(raw.created_at) ? raw.created_at.getTime() : defaultCreatedAtMs;
  return {
    createdBy,
    createdAtMs,
    updatedBy: (raw.updated_by as string | null | undefined) ?? createdBy,
    updatedAtMs: isValidDate(raw.updated_at) ? raw.updated_at.getTime() : createdAtMs,
  };
}

function isValidDate(value: unknown): value is Date {
  return value instanceof Date && Number.isFinite(value.getTime());
}

function problemIf(problem: AdoptionProblem, condition: boolean): AdoptionProblem[] {
  return condition ? [problem] : [];
}

/** Whether the document already has another program's `pid` or `tick` field. */
function hasForeignPidOrTick(
  document: ForeignDocument,
  { fields, inPlace }: ValidateDocumentOptions,
): boolean {
  if (!inPlace) return false;
  return document.tick !== undefined || (document.pid !== undefined && fields.pid !== 'pid');
}

function readPid(raw: unknown): string | undefined {
  if (raw instanceof ObjectId) return raw.toHexString();
  return typeof raw === 'string' && /^[A-Za-z0-9_-]{1,64}$/u.test(raw) ? raw : undefined;
}

function readValue(raw: unknown): Value | undefined {
  try {
    return readStoredValue({ value: raw });
  } catch {
    return undefined;
  }
}

function checkValue(value: Value | undefined, isSecret: boolean): AdoptionProblem[] {
  if (value === undefined) return ['value_type'];
  if (!isValue(value, { maxDepth: LIMITS.valueDepth })) return ['value_size'];
  if (isSecret) return checkSealedValue(value);
  if (hasEncMarker(value) || hasNestedEncMarker(value)) return ['not_secret'];
  return toCanonicalBytes(value).length <= LIMITS.valueBytes ? [] : ['value_size'];
}

const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const WRAPPED_BYTES = 48;

/** Applies the same checks as crypto-kms, because a value that it rejects would fail every merge of its scope. */
function checkSealedValue(value: Value): AdoptionProblem[] {
  const decoded = zEnc.safeDecode(value as never);
  if (!decoded.success) return ['not_sealed'];
  const { nonce_b64, ct_b64, dek_wrap_nonce_b64, dek_wrapped_b64 } = decoded.data.$enc;
  const sizes = [nonce_b64, dek_wrap_nonce_b64, dek_wrapped_b64].map(getDecodedLength);
  const plainBytes = getDecodedLength(ct_b64) - TAG_BYTES;
  if (String(sizes) !== String([NONCE_BYTES, NONCE_BYTES, WRAPPED_BYTES]) || !(plainBytes >= 0))
    return ['not_sealed'];
  return plainBytes <= LIMITS.valueBytes ? [] : ['value_size'];
}

/** Returns the decoded length, or NaN if the base64 is not canonical. */
function getDecodedLength(base64: string): number {
  const bytes = Buffer.from(base64, 'base64');
  return bytes.toString('base64') === base64 ? bytes.length : Number.NaN;
}

function checkTarget({ tgt_type, tgt_id, pillarenv }: RawFields): AdoptionProblem[] {
  if (!(TGT_TYPES as readonly unknown[]).includes(tgt_type)) return ['tgt_type'];
  // The parts of an AAD are joined with ":", so a secret whose tgt_id contains one can never be decrypted.
  if (typeof tgt_id !== 'string' || tgt_id.includes(':')) return ['tgt_id'];
  if (typeof pillarenv !== 'string') return ['pillarenv'];
  const validators = {
    // A tgt_id that differs from ours is kept, because it is part of the AAD of encrypted values.
    root: () => zEnvName.safeParse(pillarenv).success,
    minion: () => isMinionEnv(tgt_id, pillarenv),
    collection: () => isCollectionEnv(tgt_id, pillarenv),
    task: () => zTaskId.safeParse(tgt_id).success && pillarenv === `task:${tgt_id}`,
    task_tpl: () => isTemplateEnv(tgt_id, pillarenv),
  } satisfies Record<TgtType, () => boolean>;
  if (tgt_type === 'collection' && pillarenv === `collection:${tgt_id}`) return ['owner'];
  return validators[tgt_type as TgtType]() ? [] : ['pillarenv'];
}

function isMinionEnv(tgtId: string, pillarenv: string): boolean {
  const env = parseEnv(pillarenv);
  if (env.kind !== 'minion' || env.minionId !== tgtId) return false;
  return zMinionId.safeParse(tgtId).success && zMasterId.safeParse(env.master).success;
}

function isCollectionEnv(tgtId: string, pillarenv: string): boolean {
  const env = parseEnv(pillarenv);
  if (env.kind !== 'collection' || env.collectionId !== tgtId) return false;
  return zCollectionId.safeParse(tgtId).success && zUserSub.safeParse(env.userSub).success;
}

function isTemplateEnv(tgtId: string, pillarenv: string): boolean {
  const env = parseEnv(pillarenv);
  if (env.kind !== 'task_tpl' || env.templateId !== tgtId) return false;
  return zTemplateId.safeParse(tgtId).success && zUserSub.safeParse(env.userSub).success;
}
