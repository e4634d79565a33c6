import { ColonnadeError, formatQuantity, getCertificateLifetimeWarnings } from '@colonnade/contracts';
import { describeValueShape, type Value, type ValueObject } from '@colonnade/value';
import {
  describeFieldPath,
  findField,
  getMarkerContent,
  getMarkerTag,
  listMarkers,
  outlineToValue,
  type PathStep,
  stripGeneratedState,
  valueToOutline,
} from '@colonnade/value/outline';
import { buildConditionalHeaders } from '../api-command.ts';
import type { Session } from '../session.ts';
import { confirmLoss } from '../terminal/losses.ts';
import type { Output } from '../terminal/output.ts';
import { confirm } from '../terminal/prompt.ts';
import { getPillarFields, isWholeSecret, type Pillar, showResult } from '../terminal/results.ts';
import { askForSecrets } from './outline-input.ts';
import {
  describeDroppedSecrets,
  findGenerateMarkersOnlyIn,
  formatMarkerPaths,
  sealsPlainValue,
} from './outline-losses.ts';
import { resolvePid, type TargetOptions } from './target.ts';

/**
 * Reads the pillar named on the command line. --if-match overrides its `etag`.
 * @throws ColonnadeError
 */
export async function readPillar(
  session: Session,
  input: { args: { pillar: string }; options: TargetOptions & { 'if-match'?: string | undefined } },
): Promise<Pillar> {
  const pid = await resolvePid(session.api(), input);
  const pillar = await session.api().call('GET /pillars/:pid', { params: { pid } });
  return { ...pillar, pid, etag: input.options['if-match'] ?? pillar.etag };
}

/** Returns the path parameters and conditional headers for a request that changes this pillar. */
export function buildConditionalRequest({ pid, etag }: Pillar) {
  return { params: { pid }, headers: buildConditionalHeaders(etag) };
}

/**
 * Returns a pillar's outline, deriving one if the pillar is plain.
 * @throws ColonnadeError `secret_immutable` for a whole secret
 */
export function requirePillarOutline(pillar: Pillar): Value {
  if (!isWholeSecret(pillar))
    return pillar.outline === undefined ? valueToOutline(pillar.value) : pillar.outline;
  throw new ColonnadeError(
    'secret_immutable',
    `${pillar.name} is encrypted as a whole, so it has no fields: "colonnade pillar unseal --except PATH" keeps only the named fields secret`,
  );
}

/** @throws ColonnadeError `not_found` */
export function requireField(outline: Value, keys: readonly string[]): { path: PathStep[]; value: Value } {
  const field = findField(outline, keys);
  if (field !== undefined) return field;
  throw new ColonnadeError(
    'not_found',
    `the pillar has no field ${describeFieldPath(keys)}: specify the full path, with keys separated by colons`,
  );
}

type WriteOptions = {
  /** Undefined keeps the current setting. */
  hidden?: boolean | undefined;
  yes: boolean;
};

/**
 * Stores an outline and shows the pillar, after confirming any losses and prompting for empty secrets. A plain pillar
 * that stays plain is sent as a value, which every version of pillar-api accepts.
 * @throws ColonnadeError
 */
export async function writeOutline(
  session: Session,
  pillar: Pillar,
  desired: Value,
  { hidden, yes }: WriteOptions,
): Promise<void> {
  const { out } = session;
  const before = isWholeSecret(pillar) ? null : requirePillarOutline(pillar);
  const losses = describeDroppedSecrets(before, desired);
  if (losses.length > 0) await confirm(`drop ${losses.join(', and ')}`, yes);
  const outline = stripGeneratedState(await askForSecrets(desired, before));
  if (sealsPlainValue(before, outline)) await confirmLoss(session, describeHistoryLoss(pillar.name), yes);
  const value = pillar.is_secret || hidden ? undefined : outlineToValue(outline);
  const request = buildConditionalRequest(pillar);
  const updatedPillar = await (value === undefined
    ? session.api().call('PUT /pillars/:pid/outline', { ...request, body: { outline, hidden } })
    : session.api().call('PUT /pillars/:pid', { ...request, body: { value } }));
  await showResult(session, updatedPillar, getPillarFields);
  printSecretFieldNotes(out, outline, before);
  warnAboutLongLivedCertificates(out, updatedPillar, before);
}

/** @param before the pillar's previous outline, or undefined for a new pillar */
export function warnAboutLongLivedCertificates(out: Output, { name, outline }: Pillar, before?: Value): void {
  for (const warning of getCertificateLifetimeWarnings(name, before, outline))
    out.note(`warning: ${warning}`);
}

export function describeHistoryLoss(name: string) {
  return { text: `the plain values in the history of ${name} will be permanently removed`, isLoss: true };
}

/** Describes each secret field that was written, without revealing it, and lists newly generated values. */
export function printSecretFieldNotes(out: Output, outline: Value, before: Value): void {
  for (const { path, marker } of listMarkers(outline).filter(({ tag }) => tag === '!secret')) {
    const content = getMarkerContent(marker);
    const label = path.length === 0 ? 'the secret' : `the secret field ${describeFieldPath(path)}`;
    out.note(content === null ? `${label} is unchanged` : `${label} is saved: ${describeScalar(content)}`);
  }
  const addedRecipes = findGenerateMarkersOnlyIn(outline, before);
  if (addedRecipes.length > 0) out.note(`newly generated: ${formatMarkerPaths(addedRecipes)}`);
}

function describeScalar(scalar: Value): string {
  if (getMarkerTag(scalar) !== '!binary')
    return getMarkerTag(scalar) === '!int' ? 'number' : describeValueShape(scalar);
  return `binary, ${formatQuantity(Buffer.byteLength(String(getMarkerContent(scalar as ValueObject)), 'base64'), 'byte')}`;
}
