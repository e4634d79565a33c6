import { describeFieldPath, findField, getRecipe, listMarkers } from '@colonnade/value/outline';
import { buildConditionalHeaders, IF_MATCH_OPTION } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { getPillarFields, type Pillar, showResult } from '../terminal/results.ts';
import { parsePathOption } from './outline-input.ts';
import { PILLAR_ARGUMENT, resolvePid, TARGET_OPTIONS, type TargetOptions } from './target.ts';

export const PILLAR_ROTATION_COMMANDS = [
  defineCommand({
    path: 'pillar rotate',
    summary: 'replace a generated value',
    details:
      'Colonnade does not update the systems that use the value, so apply your states afterward. With "per: minion", every minion’s value is replaced in the background. --minion MASTER/ID replaces a single minion’s value immediately.',
    args: PILLAR_ARGUMENT,
    options: {
      ...TARGET_OPTIONS,
      minion: {
        value: 'ID',
        help: 'target this minion; with another target, or as MASTER/ID, rotate only that minion’s value',
      },
      field: { value: 'PATH', help: 'the generated field (default: the only one)' },
      'drop-previous': { help: 'do not keep the replaced value as "previous"' },
      ...IF_MATCH_OPTION,
    },
    examples: [
      ['pillar rotate cache --base', 'a new password'],
      ['pillar rotate cache --base --drop-previous', 'after a leak, discard the old value immediately'],
    ],
    calls: ['POST /pillars/:pid/rotate'],
    async run(session, { args, options }) {
      const api = session.api();
      const { target, minion } = splitMinion(options);
      const params = { pid: await resolvePid(api, { args, options: target }) };
      const etag = options['if-match'] ?? (await api.call('GET /pillars/:pid', { params })).etag;
      const body = { field: options.field, minion, drop_previous: options['drop-previous'] };
      const pillar = await api.call('POST /pillars/:pid/rotate', {
        params,
        body,
        headers: buildConditionalHeaders(etag),
      });
      await showResult(session, pillar, getPillarFields);
      session.out.note(describeRotation(pillar, options.field, minion));
    },
  }),
];

function describeRotation({ name, outline = null }: Pillar, field?: string, minion?: string): string {
  const fieldValue = field === undefined ? undefined : findField(outline, parsePathOption(field))?.value;
  const rotated = listMarkers(outline).find(
    ({ tag, marker }) => tag === '!generate' && (fieldValue === undefined || marker === fieldValue),
  );
  const label = describeFieldPath(rotated?.path ?? [], name);
  if (minion !== undefined)
    return `${label} is replaced for ${minion} only; this creates no new version of ${name} and cannot be undone`;
  if (rotated !== undefined && getRecipe(rotated.marker).per === 'minion')
    return `the values of all minions at ${label} are being replaced in the background; this cannot be undone`;
  return `${label} is replaced for all minions that get it`;
}

/**
 * Interprets `--minion`. It normally names the pillar's target, but as MASTER/ID or alongside another target, it
 * selects the minion whose value is rotated.
 */
function splitMinion(options: TargetOptions): { target: TargetOptions; minion: string | undefined } {
  const { base, env, collection, minion, master } = options;
  const hasTarget = base || env !== undefined || collection !== undefined;
  const target = { ...options, minion: undefined, master: undefined };
  if (minion?.includes('/') && master === undefined) return { target, minion };
  if (minion === undefined || !hasTarget) return { target: options, minion: undefined };
  return { target, minion: `${master}/${minion}` };
}
