import {
  describeMissingAuditFiles,
  type ExposedSecret,
  isWholeSecret,
  parseEnv,
  readOutline,
} from '@colonnade/contracts';
import type { EstateStore, PillarRecord } from '@colonnade/estate-store';
import { mapWithYields } from '@colonnade/service-kit/scheduling';
import {
  formatFieldPath,
  getGeneratedPillarName,
  listMarkers,
  listSealedFields,
} from '@colonnade/value/outline';
import { iterateRows } from '../estate/estate.ts';
import { formatShellCommand } from '../estate/shell-command.ts';

export type ExposureReason = ExposedSecret['why'][number];

/** The unit that one command replaces: a whole secret, a secret field, or a generated value and its predecessor. */
export type PillarSecret = {
  field: string;
  /** The IDs of the encrypted fields. Empty for a whole secret. */
  ids: readonly string[];
  isGenerated: boolean;
};

/** A secret that someone may know. It is current, unless it is still waiting in `proposal`. */
export type ExposureFinding = {
  pillar: PillarRecord;
  secret: PillarSecret;
  reasons: readonly ExposureReason[];
  proposal?: string;
};

/** One page of findings. `limits` are sentences about what the page could not account for. */
export type ExposureResults = {
  findings: ExposureFinding[];
  limits: string[];
  /** For a minion: how many lookup secrets it could have got, including those among the findings. */
  lookupSecrets?: number;
  next: string | undefined;
};

/** Describes what a page of the audit log lacks. */
export function describeAuditGaps(page: {
  unverified: number;
  complete_until?: string | undefined;
  missing_files?: number | undefined;
}): string[] {
  const { unverified, complete_until: completeUntil } = page;
  return [
    ...(unverified > 0 ? ['Some lines of the audit log failed the hash chain check and were skipped.'] : []),
    ...(completeUntil === undefined
      ? []
      : [`The audit log is behind, so requests after ${completeUntil} may be missing.`]),
    ...(page.missing_files ? [`${describeMissingAuditFiles(page.missing_files)}.`] : []),
  ];
}

export function listPillarSecrets(pillar: Pick<PillarRecord, 'value' | 'isSecret'>): PillarSecret[] {
  if (isWholeSecret(pillar)) return [{ field: '', ids: [], isGenerated: false }];
  const outline = pillar.isSecret ? readOutline(pillar.value) : undefined;
  return listMarkers(outline?.value ?? null)
    .map(({ path, tag, marker }) => ({
      field: formatFieldPath(path),
      ids: listSealedFields(marker).map(({ id }) => id),
      isGenerated: tag === '!generate',
    }))
    .filter(({ ids }) => ids.length > 0);
}

export function listSecretFieldIds(pillar: Pick<PillarRecord, 'value' | 'isSecret'> | undefined): string[] {
  return pillar === undefined ? [] : listPillarSecrets(pillar).flatMap(({ ids }) => ids);
}

/** Merges the findings that name the same secret. */
export function mergeFindings(findings: readonly ExposureFinding[]): ExposureFinding[] {
  const groups = Map.groupBy(
    findings,
    ({ pillar, secret, proposal }) => `${proposal} ${pillar.pid} ${secret.field}`,
  );
  return [...groups.values()].map((group) => ({
    ...(group[0] as ExposureFinding),
    reasons: [...new Set(group.flatMap(({ reasons }) => reasons))],
  }));
}

/** Formats findings for the API, adding the command that replaces each secret. */
export async function toExposedSecrets(
  store: Pick<EstateStore, 'listOutlines'>,
  findings: readonly ExposureFinding[],
): Promise<ExposedSecret[]> {
  const isPerMinion = ({ pillar }: ExposureFinding) => readOutline(pillar.value)?.generated === true;
  const recipes = findings.some(isPerMinion) ? await readRecipes(store) : undefined;
  return await mapWithYields(findings, (finding) => {
    const { pillar, secret, reasons, proposal } = finding;
    const { pid, tgtType: tgt_type, tgtId: tgt_id, pillarenv, name } = pillar;
    const args = isPerMinion(finding)
      ? buildMinionRotateCommand(pillar, recipes?.get(name))
      : buildReplaceCommand(secret.isGenerated, toPillarArgs(pillar), secret.field);
    const command = proposal ? `colonnade proposal close ${proposal}` : formatShellCommand(args);
    return {
      pid,
      tgt_type,
      tgt_id,
      pillarenv,
      name,
      field: secret.field,
      why: [...reasons],
      command,
      proposal,
    };
  });
}

type Recipe = { pillar: PillarRecord; field: string };

/** Returns the `per: minion` recipes, keyed by the name of the pillars that they generate. */
async function readRecipes(store: Pick<EstateStore, 'listOutlines'>): Promise<Map<string, Recipe>> {
  const recipes = new Map<string, Recipe>();
  for await (const pillar of iterateRows((page) => store.listOutlines(page))) {
    for (const { tag, marker, path } of listMarkers(readOutline(pillar.value)?.value ?? null)) {
      const name = tag === '!generate' ? getGeneratedPillarName(marker) : undefined;
      if (name !== undefined) recipes.set(name, { pillar, field: formatFieldPath(path) });
    }
  }
  return recipes;
}

/** Returns no command if the recipe is gone, because minions no longer receive the value. */
function buildMinionRotateCommand({ pillarenv }: PillarRecord, recipe: Recipe | undefined): string[] {
  const env = parseEnv(pillarenv);
  if (recipe === undefined || env.kind !== 'minion') return [];
  // A command takes --minion only once.
  const pillarArgs = recipe.pillar.tgtType === 'minion' ? [recipe.pillar.pid] : toPillarArgs(recipe.pillar);
  return buildReplaceCommand(
    true,
    [...pillarArgs, '--minion', `${env.master}/${env.minionId}`],
    recipe.field,
  );
}

function buildReplaceCommand(isGenerated: boolean, pillarArgs: readonly string[], field: string): string[] {
  const rest = [...pillarArgs, ...(field === '' ? [] : ['--field', field])];
  return [
    'colonnade',
    'pillar',
    ...(isGenerated ? ['rotate', ...rest, '--drop-previous'] : ['replace', ...rest]),
  ];
}

/** Returns the CLI arguments that identify a pillar. A name that looks like an option is replaced by the pid. */
function toPillarArgs({ pid, name, tgtType, tgtId, pillarenv }: PillarRecord): string[] {
  const env = parseEnv(pillarenv);
  if (name.startsWith('-')) return [pid];
  if (tgtType === 'root') return pillarenv === 'base' ? [name, '--base'] : [name, '--env', pillarenv];
  if (tgtType === 'collection') return [name, '--collection', tgtId];
  return env.kind === 'minion' ? [name, '--minion', env.minionId, '--master', env.master] : [pid];
}
