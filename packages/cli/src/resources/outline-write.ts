import { ColonnadeError, quantity, warnOfLongCertificates } from '@colonnade/contracts';
import { describeValue, type Value, type ValueObject } from '@colonnade/value';
import {
  contentOf,
  findField,
  markersIn,
  outlineOf,
  plainOf,
  type Step,
  showPath,
  tagOf,
  withoutState,
} from '@colonnade/value/outline';
import { conditionOn } from '../api-command.ts';
import type { Session } from '../session.ts';
import { isWholeSecret, type Pillar, pillarFields, show } from '../terminal/answers.ts';
import { confirmLoss } from '../terminal/losses.ts';
import type { Output } from '../terminal/output.ts';
import { confirm } from '../terminal/prompt.ts';
import { askForSecrets } from './outline-input.ts';
import { lossesOf, pathsText, recipesOnlyIn, sealsPlainValue } from './outline-losses.ts';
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
export function requestFor({ pid, etag }: Pillar) {
  return { params: { pid }, headers: conditionOn(etag) };
}

/**
 * Returns a pillar's outline, deriving one if the pillar is plain.
 * @throws ColonnadeError `secret_immutable` for a whole secret
 */
export function outlineIn(pillar: Pillar): Value {
  if (!isWholeSecret(pillar)) return pillar.outline === undefined ? outlineOf(pillar.value) : pillar.outline;
  throw new ColonnadeError(
    'secret_immutable',
    `${pillar.name} is encrypted as a whole, so it has no fields: "colonnade pillar unseal --except PATH" keeps only the named fields secret`,
  );
}

/** @throws ColonnadeError `not_found` */
export function requireField(outline: Value, keys: readonly string[]): { path: Step[]; value: Value } {
  const field = findField(outline, keys);
  if (field !== undefined) return field;
  throw new ColonnadeError(
    'not_found',
    `the pillar has no field ${showPath(keys)}: specify the full path, with keys separated by colons`,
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
  const before = isWholeSecret(pillar) ? null : outlineIn(pillar);
  const losses = lossesOf(before, desired);
  if (losses.length > 0) await confirm(`drop ${losses.join(', and ')}`, yes);
  const outline = withoutState(await askForSecrets(desired, before));
  if (sealsPlainValue(before, outline)) await confirmLoss(out, historyLoss(pillar.name), yes);
  const value = pillar.is_secret || hidden ? undefined : plainOf(outline);
  const request = requestFor(pillar);
  const updatedPillar = await (value === undefined
    ? session.api().call('PUT /pillars/:pid/outline', { ...request, body: { outline, hidden } })
    : session.api().call('PUT /pillars/:pid', { ...request, body: { value } }));
  await show(session, updatedPillar, pillarFields);
  describeFields(out, outline, before);
  warnOfCertificates(out, updatedPillar, before);
}

/** @param before the pillar's previous outline, or undefined for a new pillar */
export function warnOfCertificates(out: Output, { name, outline }: Pillar, before?: Value): void {
  for (const warning of warnOfLongCertificates(name, before, outline)) out.note(`warning: ${warning}`);
}

export function historyLoss(name: string) {
  return { text: `the plain values in the history of ${name} will be permanently removed`, isLoss: true };
}

/** Describes each secret field that was written, without revealing it, and lists newly generated values. */
export function describeFields(out: Output, outline: Value, before: Value): void {
  for (const { path, marker } of markersIn(outline).filter(({ tag }) => tag === '!secret')) {
    const content = contentOf(marker);
    const label = path.length === 0 ? 'the secret' : `the secret field ${showPath(path)}`;
    out.note(content === null ? `${label} is unchanged` : `${label} is saved: ${describeScalar(content)}`);
  }
  const addedRecipes = recipesOnlyIn(outline, before);
  if (addedRecipes.length > 0) out.note(`newly generated: ${pathsText(addedRecipes)}`);
}

function describeScalar(scalar: Value): string {
  if (tagOf(scalar) !== '!binary') return tagOf(scalar) === '!int' ? 'number' : describeValue(scalar);
  return `binary, ${quantity(Buffer.byteLength(String(contentOf(scalar as ValueObject)), 'base64'), 'byte')}`;
}
