import type { OperationResponse } from '@colonnade/api-client';
import type { ImportSource } from '../host/record-file.ts';
import { showImportReport } from '../resources/import.ts';
import type { Session } from '../session.ts';
import type { ImportEntry, OmissionVerdict, OmittedDocument } from './ledger.ts';
import type { SaltBoxAdoptionPlan } from './plan.ts';

const LABELS: Readonly<Record<OmissionVerdict, string>> = {
  unused: 'left out',
  kept: 'not replaced',
  misfit: 'does not fit',
  unreadable: 'cannot be read',
};
/**
 * The limit on unused documents listed for each reason, so that years of finished tasks don't bury the findings that
 * need a decision.
 */
const MAX_LISTED_PER_REASON = 20;

/** Presents the records as an import file that exists only in memory. */
export function toImportSource(entries: readonly ImportEntry[]): ImportSource {
  async function* lines() {
    for (const { line } of entries) yield Buffer.from(`${line}\n`);
  }
  return { format: 'json', open: async () => lines(), describe: (line) => entries[line - 1]?.id ?? '' };
}

/** Shows what the import changes, what it leaves out, and how Colonnade will behave differently from Salt.Box. */
export async function printAdoption(
  session: Session,
  { entries, findings, warnings, owner }: SaltBoxAdoptionPlan,
  report: OperationResponse<'POST /import'>,
): Promise<void> {
  const { out } = session;
  if (session.json)
    return await out.json({ import: report, left_out: [...findings], warnings: [...warnings] });
  if (entries.length > 0) await showImportReport(session, report, toImportSource(entries));
  for (const line of describeFindings(findings)) out.note(line);
  for (const warning of warnings) out.note(`warning: ${warning}`);
  const hasKind = (expected: ImportEntry['kind']) => entries.some(({ kind }) => kind === expected);
  if (report.counts.masters.created > 0)
    out.note(
      'new masters get no token or Redis user: create a token with "colonnade master token create", or run "colonnade master create" before adopting to get both',
    );
  const { minions } = report.counts;
  if (minions.unchanged + minions.updated > 0) {
    out.note(
      'running this again deletes nothing: a master or task that is skipped now stays active in Colonnade',
    );
    if (minions.created > 0)
      out.note(
        'warning: the new minions include any that you have deleted or renamed in Colonnade, with their secrets',
      );
  }
  if (hasKind('collection')) out.note(`the collections belong to ${owner ?? 'you'}`);
  if (hasKind('minion')) out.note('memberships are a snapshot: Colonnade does not run the queries again');
  if (hasKind('task')) out.note('adopted tasks stay active until you end them with "colonnade task state"');
}

function* describeFindings(findings: readonly OmittedDocument[]): Generator<string> {
  for (const [verdict, label] of Object.entries(LABELS)) {
    const verdictFindings = findings.filter((finding) => finding.verdict === verdict);
    const limit = verdict === 'unused' ? MAX_LISTED_PER_REASON : Number.POSITIVE_INFINITY;
    for (const [reason, group] of Map.groupBy(verdictFindings, (finding) => finding.why)) {
      for (const { kind, id, name } of group.slice(0, limit))
        yield `${label}: ${kind} ${name}${id === name ? '' : ` (${id})`}: ${reason}`;
      if (group.length > limit)
        yield `${label}: ${group.length - limit} more for the same reason; --json lists them all`;
    }
  }
}
