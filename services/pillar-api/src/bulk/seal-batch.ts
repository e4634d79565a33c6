import { type CallContext, getSealedPart, joinOutline, LIMITS, readOutline } from '@colonnade/contracts';
import { toCanonicalBytes, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { getNewValue } from '../effects/simulate-mutations.ts';
import type { KmsClient } from '../kms/kms.ts';
import { checkStoredOutlineSize } from '../secrets/outlines/plan.ts';
import { sealFields } from '../secrets/outlines/write.ts';
import { toInvalidCiphertextError } from '../secrets/seal.ts';
import { withLineNumber } from './plan.ts';
import type { PlannedRecord, PlannedRecordWithLine } from './planned-record.ts';

/** The maximum plaintext per KMS request, in bytes. Encryption adds a third, and each item's context adds more. */
const BATCH_BYTES = LIMITS.kmsBatchBytes / 3;
/** The maximum number of concurrent requests to verify or encrypt individual values. */
const KMS_CONCURRENCY = 16;

/**
 * Encrypts new secrets before they are staged, so that their plaintext never reaches the store. A value that arrived
 * encrypted must decrypt in the context of its own pillar.
 * @throws ColonnadeError value_invalid, with the line number | kms_unavailable | key_not_configured …
 */
export async function sealPlannedRecords(
  kms: KmsClient,
  principal: Principal,
  steps: readonly PlannedRecordWithLine[],
  newCall: () => CallContext,
): Promise<void> {
  const records = steps.map(({ planned }) => planned);
  for (const batch of splitIntoBatches(records.filter(({ seal }) => seal !== undefined))) {
    const items = batch.map(({ seal, change }) => ({
      context: seal as never,
      value: getChangeValue(change),
    }));
    const sealed = await kms.sealAll(items, newCall());
    for (const [index, planned] of batch.entries()) setValue(planned, sealed[index] as Value);
  }
  const stepsToVerify = steps.filter(({ planned }) => planned.verify !== undefined);
  for (let start = 0; start < stepsToVerify.length; start += KMS_CONCURRENCY) {
    await Promise.all(
      stepsToVerify
        .slice(start, start + KMS_CONCURRENCY)
        .map((step) => verify(kms, principal, step, newCall())),
    );
  }
  const outlines = steps.filter(({ planned }) => planned.fields !== undefined);
  for (let start = 0; start < outlines.length; start += KMS_CONCURRENCY) {
    await Promise.all(
      outlines.slice(start, start + KMS_CONCURRENCY).map((step) => sealOutline(kms, step, newCall())),
    );
  }
}

async function sealOutline(
  kms: KmsClient,
  { line, planned }: PlannedRecordWithLine,
  call: CallContext,
): Promise<void> {
  if (planned.fields === undefined) return;
  const { context, stored, plan, hidden } = planned.fields;
  try {
    const { enc, outline } = await sealFields(kms, context, stored, plan, call);
    const { generated = false, sealed = [] } = readOutline(stored ?? null) ?? {};
    // An exported `$enc` must have the fields that its outline names.
    if (planned.verify !== undefined && sealed.length > 0) {
      const keep = { enc: getSealedPart(stored ?? null), ids: sealed.map(({ id }) => id) };
      await kms.changeFields([{ context, keep, set: [], generate: [] }], call);
    }
    const value = joinOutline(enc, { value: outline, hidden, generated });
    checkStoredOutlineSize(value);
    setValue(planned, value);
  } catch (error) {
    throw withLineNumber(line, error);
  }
}

async function verify(
  kms: KmsClient,
  principal: Principal,
  { line, planned }: PlannedRecordWithLine,
  call: CallContext,
): Promise<void> {
  const { verify: context, change } = planned;
  if (context === undefined) return;
  try {
    await kms.verify(principal, context, getChangeValue(change), call);
  } catch (error) {
    const advice =
      '. To move secrets from another installation or a trial, restore a backup of it (docs/pillars/import-export.md#secrets)';
    throw withLineNumber(line, toInvalidCiphertextError(error, advice));
  }
}

function* splitIntoBatches(records: readonly PlannedRecord[]): Generator<PlannedRecord[]> {
  let batch: PlannedRecord[] = [];
  let bytes = 0;
  for (const planned of records) {
    const size = toCanonicalBytes(getChangeValue(planned.change)).length;
    if (batch.length > 0 && (bytes + size > BATCH_BYTES || batch.length === LIMITS.kmsBatchItems)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(planned);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

function getChangeValue(change: PlannedRecord['change']): Value {
  return change === undefined ? null : getNewValue(change);
}

function setValue(planned: PlannedRecord, value: Value): void {
  const { change } = planned;
  if (change?.kind === 'pillar.create' || change?.kind === 'pillar.restore') change.record.value = value;
  else if (change?.kind === 'pillar.update' || change?.kind === 'pillar.move') change.value = value;
}
