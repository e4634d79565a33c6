import path from 'node:path';
import { isLookupPillar } from '@colonnade/api-client/lookups';
import {
  ColonnadeError,
  formatQuantity,
  LOOKUP_COLLECTION_SUFFIX,
  LOOKUP_PILLAR_PREFIX,
} from '@colonnade/contracts';
import type { FileProblem } from '@colonnade/estate-files';
import { createProgress } from '@colonnade/service-kit/progress';
import { fromPlain } from '@colonnade/value';
import { EXIT, usageErrorWithoutHelp } from '../../errors.ts';
import type { Session } from '../../session.ts';
import { renderLookups } from '../lookups.ts';
import {
  describeMergeFailures,
  formatNameList,
  MAX_PROBLEMS_SHOWN,
  type MergeFailure,
} from '../merge-failures.ts';
import type { RenderedMinion } from '../sls.ts';
import { writePillarTree } from '../tree.ts';
import { createPillarCompiler, type PillarCompiler } from './compile.ts';
import { readFileEstate } from './estate.ts';
import { readGrains } from './grains.ts';
import { chooseRenderTargets, type RenderTargetOptions, type RenderTargets } from './render-targets.ts';
import { readTestSecrets } from './test-secrets.ts';

type Options = RenderTargetOptions & {
  out: string;
  grains: string | undefined;
  secrets: string | undefined;
};

/**
 * Writes a pillar tree from an estate's files.
 * @returns the exit code
 */
export async function renderOffline(
  { out, json, signal }: Session,
  folder: string,
  options: Options,
): Promise<number> {
  const relative = path.relative(folder, options.out);
  // A leading dot means a parent folder, or a hidden one that the estate's commands skip.
  if (!relative.startsWith('.') && !path.isAbsolute(relative))
    throw usageErrorWithoutHelp(
      `--out must be outside ${folder}, because "plan" and "apply" refuse SLS files among an estate's files.`,
    );
  const printFindings = (findings: readonly FileProblem[]) => {
    for (const { file, line, reason } of findings.slice(0, MAX_PROBLEMS_SHOWN))
      out.note(`${path.join(folder, file)}${line === undefined ? '' : `:${line}`}: ${reason}`);
  };
  const estate = await readFileEstate(folder, signal);
  if (estate.problems.length > 0) {
    printFindings(estate.problems);
    throw usageErrorWithoutHelp(
      `Nothing was written, because the files have ${formatQuantity(estate.problems.length, 'error')}.`,
    );
  }
  printFindings(estate.notes);
  const grains = options.grains === undefined ? undefined : await readGrains(options.grains);
  const fleet = chooseRenderTargets(estate, grains, options);
  const getTestValue =
    options.secrets === undefined ? () => undefined : await readTestSecrets(options.secrets, estate.pillars);
  for (const warning of fleet.warnings) out.note(`warning: ${warning}`);

  const compiler = createPillarCompiler(estate, options.env, getTestValue);
  const noteFailure = (line: string) =>
    out.note(estate.isForTeam ? explainTeamFailure(line, fleet.master) : line);
  const count = await writePillarTree(options.out, compileAll(fleet, compiler, noteFailure), {
    signal,
    note: out.note,
    renderLookups: () =>
      estate.pillars.some(isLookupPillar)
        ? renderLookups(compiler.toLookupSource(fleet), noteFailure)
        : undefined,
  });
  const wholePillars = [...compiler.guessedPaths.wholePillars].sort();
  const fields = [...compiler.guessedPaths.fields].sort();
  if (wholePillars.length + fields.length > 0)
    out.note(
      "The files don't show the shape of these secrets. If a stand-in doesn't fit, set its path with --secrets:",
    );
  for (const name of wholePillars) out.note(`  ${name} (a whole pillar, which could be any value)`);
  for (const field of fields) out.note(`  ${field} (rendered as a string)`);
  const result = {
    out: options.out,
    minions: BigInt(count),
    warnings: fleet.warnings,
    unknown_shapes: [...wholePillars, ...fields],
  };
  await (json
    ? out.json(fromPlain(result))
    : out.line(`Wrote the pillars of ${formatQuantity(count, 'minion')} to ${options.out}.`));
  return EXIT.ok;
}

/** A team may not learn which lookup secrets its master has, so its files can't tell whether a reference is broken. */
function explainTeamFailure(line: string, master: string): string {
  return line.includes(`the minion has no ${LOOKUP_PILLAR_PREFIX}`)
    ? `${line} in these files. It may be in ${master}${LOOKUP_COLLECTION_SUFFIX}, which only a pull of the whole estate includes`
    : line;
}

/**
 * Compiles one minion at a time. After a failure it continues only to find the other failures.
 * @throws ColonnadeError `value_invalid`
 */
function* compileAll(
  { master, minions }: RenderTargets,
  { compile }: PillarCompiler,
  note: (text: string) => void,
): Generator<RenderedMinion> {
  const failures: MergeFailure[] = [];
  {
    using progress = createProgress();
    for (const [index, minion] of minions.entries()) {
      progress.update(`rendering minion ${index + 1} of ${minions.length}`);
      const { id, grains } = minion;
      try {
        const { collections, ...compiled } = compile(minion);
        // The guard state stops a run whose pillar lacks this key. It has no clock, so that renders can be compared.
        const status = { bridge: 'ok', collections, master };
        if (failures.length === 0) yield { id, ...compiled, status };
      } catch (error) {
        if (!(error instanceof ColonnadeError)) throw error;
        const lacksGrains = grains === undefined && error.reason === 'missing_grain';
        failures.push({
          id,
          why: `${error.message}${lacksGrains ? '; supply its grains with --grains' : ''}`,
        });
      }
    }
  }
  if (failures.length === 0) return;
  for (const line of describeMergeFailures(failures)) note(line);
  throw new ColonnadeError(
    'value_invalid',
    `Nothing was written, because the merge fails for ${formatNameList(failures.map(({ id }) => id))}. Fix the cause, or choose other minions with --minion.`,
  );
}
