import { ColonnadeError } from '@colonnade/contracts';
import type { ImportChange } from '@colonnade/estate-store';
import { isMapping } from '@colonnade/value';
import type { Estate } from '../estate/estate.ts';
import {
  type ChangeEvaluation,
  type ChangeRequest,
  filterChangesByKind,
  type PillarRecordChange,
  type RecordChange,
} from '../estate/pipeline-types.ts';
import type { ImportWarning } from './warnings.ts';

/** Comparing all minions is slow, so an import with more changes gets these warnings only along with its effects. */
const MAX_CHANGES = 100;
const COMPARE_TIMEOUT_MS = 5000;

/** Collects the changes of a dry run, to warn about pillars that lose or that hide a mapping. */
export function createMergeWarningCollector(showsEffects: boolean) {
  const lines = new Map<string, number>();
  const mutations: ImportChange[] = [];
  const records: RecordChange[] = [];

  async function compare(estate: Estate, change: ChangeRequest): Promise<ChangeEvaluation | undefined> {
    if (mutations.length > MAX_CHANGES || !filterChangesByKind(records, 'pillar').some(canCauseMergeWarning))
      return undefined;
    const timeout = AbortSignal.timeout(COMPARE_TIMEOUT_MS);
    const signal = AbortSignal.any([timeout, ...(change.signal ? [change.signal] : [])]);
    try {
      return await estate.preview({
        ...change,
        mutations,
        bulk: { records, audited: [] },
        showsEffects: true,
        signal,
      });
    } catch (error) {
      // The caller didn't request this comparison, so it must not fail the dry run.
      if (timeout.aborted || error instanceof ColonnadeError) return undefined;
      throw error;
    }
  }

  return {
    add(line: number, key: string, mutation: ImportChange, record: RecordChange): void {
      if (!showsEffects && mutations.length > MAX_CHANGES) return;
      lines.set(key, line);
      mutations.push(mutation);
      records.push(record);
    },
    /** Returns the outcome's warnings too, each at the line of its pillar. */
    async find(estate: Estate, change: ChangeRequest, outcome: ChangeEvaluation): Promise<ImportWarning[]> {
      const comparison = showsEffects ? undefined : await compare(estate, change);
      const warnings = [...outcome.warnings, ...(comparison?.warnings ?? [])];
      const distinct = new Map(
        warnings.map((warning) => [`${warning.pillarenv} ${warning.name} ${warning.detail}`, warning]),
      );
      return [...distinct.values()].map(({ pillarenv, name, detail }) => ({
        line: lines.get(`${pillarenv} ${name}`) ?? 1,
        detail,
        isAboutSecret: false,
      }));
    },
  };
}

function canCauseMergeWarning({ before, after }: PillarRecordChange): boolean {
  if (before === undefined && after?.tgtType === 'collection') return true;
  // This includes outlines, which are stored as mappings.
  return isMapping(after?.value ?? null);
}
